"""The exporter in forked processes and with gevent."""

import subprocess
import sys

import pytest

from tests.instrumentation.export.grpc_collector import GrpcCollector, running_grpc_collector
from tests.instrumentation.export.http_collector import running_http_collector
from tests.support.children import Child
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

START = """
import os, sys
from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.settings import Settings
variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": sys.argv[1]}
exporter = SpanhouseExporter(Settings(spool_dir=sys.argv[2]), variables, is_grpc=len(sys.argv) > 3)
"""

FORK = """
from tests.instrumentation.export.otlp import create_batch
exporter.export(create_batch(1))
child = os.fork()
exporter.export(create_batch(2 if child else 3))
os.write(1, b"%d\\n" % exporter.counts.total("exported"))  # in one piece
exporter.close(5)
if child:
    os.waitpid(child, 0)
"""

LATE_GEVENT = """
from gevent import monkey
monkey.patch_all()
import threading, gevent
from tests.instrumentation.export.otlp import create_batch
thread = threading.Thread(target=exporter.export, args=[create_batch(1)])
thread.start()
while thread.is_alive():
    print("alive", flush=True)
    gevent.sleep(0.01)
exporter.close(5)
"""


def start(program, collector, folder):
    """Run a program with an exporter to the collector."""
    protocol = ["grpc"] if isinstance(collector, GrpcCollector) else []
    command = [sys.executable, "-c", START + program, collector.url, str(folder), *protocol]
    return Child(command, stdout=subprocess.PIPE, text=True)


def test_forked_child_has_own_connection_and_counts(tmp_path):
    with running_http_collector() as collector, start(FORK, collector, tmp_path) as process:
        output, _ = process.communicate()

    assert sorted(output.split()) == ["1", "2"]
    assert collector.span_ids == [1, 2, 3]
    assert len({request.client_port for request in collector.requests}) == 2


def test_forked_child_exports_over_grpc(tmp_path):
    with running_grpc_collector() as collector, start(FORK, collector, tmp_path) as process:
        output, _ = process.communicate()

    assert sorted(output.split()) == ["1", "2"]
    assert collector.span_ids == [1, 2, 3]


def test_exporter_does_not_block_greenlets_after_late_patching(tmp_path):
    with running_http_collector() as collector:
        collector.is_responding.clear()
        with start(LATE_GEVENT, collector, tmp_path) as process:
            assert process.stdout
            eventually(lambda: bool(collector.requests))
            alive = [process.stdout.readline() for _ in range(20)]
            collector.is_responding.set()
            process.communicate()

    assert alive == ["alive\n"] * 20
    assert process.returncode == 0

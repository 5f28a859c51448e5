"""The embedded engine as a ClickHouse server with configuration files of a test."""

import os
import subprocess
import sys
from contextlib import contextmanager, suppress

import httpx2

from tests.deploy.conftest import ROOT
from tests.support.engine_settings import SERVER_ZONE
from tests.support.polling import eventually
from tests.support.ports import free_ports

CONFIG = """<clickhouse>
<listen_host>127.0.0.1</listen_host><tcp_port>{}</tcp_port><http_port>{}</http_port>{}
</clickhouse>"""


@contextmanager
def running_engine(directory, config=""):
    """Yield an HTTP client of a server that reads `config.d` and stores `data` in a directory. config: XML elements."""
    tcp_port, http_port = free_ports(2)
    (directory / "config.xml").write_text(CONFIG.format(tcp_port, http_port, config))
    command = [sys.executable, ROOT / "tests/support/listening_engine.py"]
    with (
        subprocess.Popen(
            command, cwd=directory, env={**os.environ, "TZ": SERVER_ZONE}, stdin=subprocess.PIPE
        ) as process,
        httpx2.Client(base_url=f"http://127.0.0.1:{http_port}", timeout=None, trust_env=False) as client,
    ):

        def responds():
            assert process.poll() is None, "the server has ended"
            with suppress(httpx2.TransportError):
                return client.get("/ping").is_success

        eventually(responds)
        yield client


def query(client, sql):
    """Run a statement, and return its rows as texts."""
    response = client.post("/", content=sql)
    assert response.is_success, response.text
    return [line.split("\t") for line in response.text.splitlines()]

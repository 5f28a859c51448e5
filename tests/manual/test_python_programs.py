"""Guides that begin with `spanhouse-run`. The installed packages take the place of `pip install`."""

import json
import shlex
from importlib.metadata import version
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from spanhouse_client import Spanhouse, expect_trace

from tests.demo.otlp_sink import otlp_sink
from tests.manual.reader import Guide, wait_for_trace
from tests.support.ports import free_port
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

PRIVATE_PROGRAM = """
from opentelemetry import trace
headers = {"cookie": "chocolate", "accept": "text/html", "referer": "elsewhere"}
attributes = {f"http.request.header.{name}": value for name, value in headers.items()}
trace.get_tracer("app").start_span("visit", attributes=attributes).end()
"""
PROGRAM_WITH_BACKEND = """
from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.trace import TracerProvider, export
trace.set_tracer_provider(TracerProvider())
trace.get_tracer_provider().add_span_processor(export.SimpleSpanProcessor(OTLPSpanExporter()))
trace.get_tracer("app").start_span("order").end()
"""
COUNTING_PROGRAM = """
from spanhouse_instrumentation.measuring import count
for user in range(1000):
    count("orders.placed", 10, plan="pro", **{"user.id": user})
"""
SLOW_APPLICATION = """
import time, flask
application = flask.Flask(__name__)
@application.get("/")
def reserve_stock():
    time.sleep(1)
    return "reserved"
"""
CHAT_PROGRAM = """
import openai
client = openai.OpenAI(base_url="https://model.example", api_key="none")
client.chat.completions.create(model="small", messages=[{"role": "user", "content": "Will it rain?"}])
"""
SHOP_TEST = """
import sqlite3, flask
application = flask.Flask(__name__)
@application.get("/basket")
def basket():
    cursor = sqlite3.connect(":memory:").cursor()
    for sku in range(%d):
        cursor.execute("WITH stock(sku) AS (VALUES (1)) SELECT sku FROM stock WHERE sku = ?", [sku])
    return "full"
def test_basket():
    with application.test_client().get("/basket") as response:
        assert response.text == "full"
"""


def assert_installed(command):
    _pip, _install, argument = shlex.split(command)
    requirement = Requirement(argument)
    assert requirement.specifier.contains(version(requirement.name), prereleases=True)


def test_program_is_traced_without_changes(reader, server, website):
    # tests/packaging/test_install_commands.py checks the installation.
    _install, run = Guide("docs/guides/instrumentation.md").commands()
    reader.save(f"from urllib.request import urlopen\nurlopen('{website.url}/prices').close()", "app.py")
    reader.run(run)

    assert f"{website.url}/prices" in wait_for_trace(server, "checkout", "kind = client")


def test_program_keeps_the_endpoint_of_its_own_backend(reader, server):
    (run,) = Guide("docs/guides/instrumentation-beside.md").commands()
    reader.save(PROGRAM_WITH_BACKEND, "app.py")
    with otlp_sink() as backend:
        reader.run(f"OTEL_SERVICE_NAME=shop OTEL_EXPORTER_OTLP_ENDPOINT={backend.http_url} {run}")

    assert [entry.span.name for entry in backend.spans] == ["order"]
    assert "order" in wait_for_trace(server, "shop", "kind = internal")


def test_search_finds_the_warning_of_a_program(reader):
    run, search = Guide("docs/guides/logs.md").commands()
    reader.save("from logging import *\nbasicConfig(level=INFO)\ninfo('paying')\nwarning('card declined')", "app.py")
    reader.run(run)

    (line,) = reader.wait_for(lambda: reader.run(search)).splitlines()
    assert "card declined" in line


def test_rules_drop_keep_and_mask_headers(reader, server):
    rules, run, *_ = Guide("docs/guides/instrumentation-privacy.md").blocks
    reader.environment["OTEL_SERVICE_NAME"] = "private"
    reader.save(rules, "privacy.yaml")
    reader.save(PRIVATE_PROGRAM, "app.py")
    reader.run(run)

    trace = wait_for_trace(server, "private")
    assert [text for text in ("cookie", "text/html", "elsewhere", "***") if text in trace] == ["text/html", "***"]


def test_datagram_becomes_one_trace(reader, server):
    reader.save(Guide("docs/guides/instrumentation-peers.md").blocks[0], "app.py")
    reader.run("OTEL_SERVICE_NAME=peer spanhouse-run python app.py")

    client = Spanhouse(server.url)
    (trace,) = reader.wait_for(lambda: client.traces(service="peer"))
    shape = "peer: send gossip\n  peer: process gossip\n    peer: forward gossip"
    expect_trace(client, trace["trace_id"], shape, within=300)


def test_noisy_counter_has_all_plans_and_bounds_each_user(reader, server):
    install, rules, run, *_ = Guide("docs/guides/noise.md").blocks
    assert_installed(install)
    reader.environment["OTEL_SERVICE_NAME"] = "noisy"
    reader.save(rules, "noise.yaml")
    reader.save(COUNTING_PROGRAM, "app.py")
    reader.run(run)

    def read_totals():
        response = server.get_json("/prometheus/api/v1/query", query="orders_placed_total")
        return {series["metric"]["plan"]: float(series["value"][1]) for series in response["data"]["result"]}

    assert reader.wait_for(read_totals) == pytest.approx({"pro": 3000, "free": 0, "other": 0}, abs=100)


def test_profile_names_the_slow_function(reader, server):
    address = f"127.0.0.1:{free_port()}"
    reader.environment["GUNICORN_CMD_ARGS"] = f"--bind={address} --timeout=0"
    reader.environment |= {"OTEL_SERVICE_NAME": "profiled", "OTEL_BSP_SCHEDULE_DELAY": "100"}
    reader.save(SLOW_APPLICATION, "shop/wsgi.py")
    log = reader.start(Guide("docs/guides/profiling.md").blocks[0])
    reader.wait_for(lambda: "Listening at" in log.read_text())

    assert reader.run(f"curl http://{address}") == "reserved"
    assert "reserve_stock (shop/wsgi.py:6)" in wait_for_trace(server, "profiled")


def test_call_of_a_model_has_its_messages(reader, server, website):
    install, run = Guide("docs/guides/language-models.md").commands()
    assert_installed(install)
    choice = {"index": 0, "finish_reason": "stop", "message": {"role": "assistant", "content": "Take a coat."}}
    answer = json.dumps({"id": "1", "model": "small", "choices": [choice]})
    website.respond = lambda _: (200, answer, ("Content-Type", "application/json"))
    reader.replacements["https://model.example"] = website.url
    reader.environment["OTEL_SERVICE_NAME"] = "chat"
    reader.save(CHAT_PROGRAM, "app.py")
    reader.run(run)

    trace = wait_for_trace(server, "chat")
    assert "Will it rain?" in trace
    assert "Take a coat." in trace


def test_added_queries_fail_the_comparison_until_they_are_allowed(new_reader):
    guide, reader = Guide("docs/guides/diff.md"), new_reader
    reader.environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    reader.environment["PATH"] += f":{Path(require_program('git')).parent}"
    commit = "git add test_shop.py; git -c user.name=test -c user.email=test@localdomain commit -m shop"
    for statements, branch in ((1, "git init -b main"), (20, "git switch -c change")):
        reader.save(SHOP_TEST % statements, "test_shop.py")
        reader.run(f"{branch}; {commit}")
    reader.run(guide.blocks[0])
    (compare,) = guide.commands(1)

    output = reader.run(f"{compare} || echo exit code $?")

    assert output.startswith("shop  GET /basket  1 → 20 steps a request")
    assert output.endswith("1 of 1 request does more work.\nexit code 1\n")
    assert "which is allowed" in reader.run(f"{compare} --allow 'GET /basket: FROM stock'")

from __future__ import annotations

import re
import socket
from datetime import UTC, datetime, timedelta
from pathlib import Path
from secrets import token_hex
from urllib.request import Request, urlopen

import pytest
from spanhouse_client import ApiError, Spanhouse, expect_edge, expect_latency, expect_trace, temporary_spanhouse

from tests.support.changed_traffic import store_changed_traffic
from tests.support.polling import MAX_SECONDS, eventually

GUIDE = Path(__file__).parents[2] / "docs/guides/python-client.md"
SHAPE = "web: GET /\n  web: GET\n    cart: GET /cart"


@pytest.fixture(scope="module")
def spanhouse(running):
    return Spanhouse(f"http://{running.addresses['http']}")


@pytest.fixture(scope="module")
def trace_id(spanhouse, shop):
    """Return the id of a trace that is stored and rolled up."""
    trace_id = visit(shop)
    expect_trace(spanhouse, trace_id, SHAPE, within=MAX_SECONDS)
    expect_latency(spanhouse, "cart", "GET /cart", below=timedelta(seconds=MAX_SECONDS), within=MAX_SECONDS)
    eventually(lambda: spanhouse.services().meta["freshness"])  # the last insert of a segment sets it
    return trace_id


def visit(shop):
    trace_id = token_hex(16)
    urlopen(Request(shop, headers={"traceparent": f"00-{trace_id}-{token_hex(8)}-01"})).close()
    return trace_id


def test_methods_select_an_environment(spanhouse, trace_id):
    for read in (spanhouse.services, spanhouse.edges, spanhouse.traces):
        assert read()
        assert not read(environment="staging")


def test_methods_return_lists(spanhouse, trace_id):
    half_hour_ago = datetime.now(UTC) - timedelta(minutes=30)

    services = spanhouse.services(from_=half_hour_ago, apdex_t=timedelta(milliseconds=250))
    operations = spanhouse.operations("cart")

    assert sorted(service["service"] for service in services) == ["cart", "web"]
    assert [operation["operation"] for operation in operations] == ["GET /cart"]
    assert services.meta["freshness"] is not None
    assert ("web", "cart") in [(edge["client"], edge["server"]) for edge in spanhouse.edges()]
    assert spanhouse.get("/healthz")["status"] == "ok"


@pytest.mark.slow
def test_lists_become_data_frames(spanhouse, trace_id):
    services = spanhouse.services().frame().set_index("service")
    latency = spanhouse.latency(group_by="service", spans="all").frame()

    assert services.loc["cart", "latency_ns.max"] == 20_000_000
    assert set(latency["service"]) == {"cart", "web"}


@pytest.mark.slow
def test_traces_are_read_from_several_pages(spanhouse, shop, monkeypatch):
    for _ in range(4):
        expect_trace(spanhouse, visit(shop), SHAPE, within=MAX_SECONDS)
    monkeypatch.setattr("spanhouse_client.client._MAX_PAGE_SIZE", 2)

    three, all_ = spanhouse.traces(limit=3), spanhouse.traces(limit=1000)

    assert (len(three), three.meta["truncated"], all_.meta["truncated"]) == (3, True, False)
    assert len({trace["trace_id"] for trace in all_}) == len(all_) == all_.meta["total"] >= 4


@pytest.mark.slow
def test_trace_is_a_tree(spanhouse, trace_id):
    trace = spanhouse.trace(trace_id)

    assert trace.shape == SHAPE
    assert [(span.kind, span.status) for span in trace.spans] == [
        ("server", "unset"),
        ("client", "unset"),
        ("server", "unset"),
    ]


@pytest.mark.slow
def test_explain_names_the_cause(running):
    now = store_changed_traffic(running, "delay")
    spanhouse = Spanhouse(running.url, tenant="delay")

    explanation = spanhouse.explain(from_=datetime.now(UTC) - timedelta(minutes=10), service=["web", "absent"])

    assert (explanation["verdict"], explanation["causes"][0]["service"]) == ("likely", "cart")
    assert explanation["latency"]["gap_ns"] == 200_000_000
    assert explanation["onset"] is None
    assert spanhouse.explain(onset="auto")["onset"] == str((now - 300) * 10**9)


def test_rejected_parameter_raises_api_error(spanhouse):
    with pytest.raises(ApiError, match=r"400: .*nonsense") as error:
        spanhouse.services(nonsense=1)

    assert error.value.problem["parameter"] == "nonsense"


def test_failed_expectation_shows_actual_data(spanhouse, trace_id):
    with pytest.raises(AssertionError, match=r"cart does not call web; calls: .*web → cart"):
        expect_edge(spanhouse, "cart", "web", within=0)
    with pytest.raises(AssertionError, match=r"p95 of cart: GET /cart is 20\.\d ms, which is not below 5\.0 ms"):
        expect_latency(spanhouse, "cart", "GET /cart", below=timedelta(milliseconds=5), within=0)
    with pytest.raises(AssertionError, match=r"has not had 1 requests of GET /basket; operations: GET /cart \(\d+\)"):
        expect_latency(spanhouse, "cart", "GET /basket", below=timedelta(seconds=5), within=0)
    with pytest.raises(AssertionError, match=f"another shape:\n{SHAPE}"):
        expect_trace(spanhouse, trace_id, "web: GET /\n  cart: GET /basket", within=0)
    with pytest.raises(AssertionError, match="there is no trace"):
        expect_trace(spanhouse, "ff" * 16, SHAPE, within=0)


@pytest.mark.slow
def test_documented_examples_run(running, shop, trace_id, capsys):
    examples = re.findall(r"```python\n(.*?)```", GUIDE.read_text("utf-8"), re.DOTALL)
    assert len(examples) == 5
    for example in examples:
        code = example.replace("127.0.0.1:8080", running.addresses["http"]).replace("http://127.0.0.1:8000/", shop)
        names = {}
        exec(code, names)
        for test in [value for name, value in names.items() if name.startswith("test_")]:
            test()

    printed = capsys.readouterr().out
    assert SHAPE in printed
    assert printed.endswith("\n1\n")


@pytest.mark.slow
def test_temporary_spanhouse_ignores_environment_variables_and_has_a_token(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        monkeypatch.setenv("SPANHOUSE_JAEGER_GRPC", f"127.0.0.1:{listener.getsockname()[1]}")
        monkeypatch.setenv("SPANHOUSE_CONFIG", "/no/such/file.yaml")

        with temporary_spanhouse("--access=required") as server:
            assert server.spanhouse.get("/healthz")["status"] == "ok"
            assert server.spanhouse.services() == []


def test_invalid_token_is_rejected_without_showing_it():
    with pytest.raises(ValueError, match="pass it without `Bearer`") as error:
        Spanhouse(token="Bearer hunter2")

    assert "hunter2" not in str(error.value)


@pytest.mark.slow
def test_failed_start_raises_error_with_log():
    with (
        pytest.raises(RuntimeError, match=r"did not start:[\s\S]*--no-such-flag"),
        temporary_spanhouse("--no-such-flag"),
    ):
        pass


@pytest.mark.slow
def test_subscription_has_series_and_warnings_and_ends_after_lasting(spanhouse):
    (scalar,) = spanhouse.subscribe("1 + 1", interval=timedelta(hours=1), lasting="1ms")
    (vector,) = spanhouse.subscribe("quantile(2, vector(1))", lasting="1ms")

    assert (scalar[0]["metric"], scalar[0]["value"][1], scalar.meta["warnings"]) == ({}, "2", [])
    assert "between 0 and 1" in vector.meta["warnings"][0]

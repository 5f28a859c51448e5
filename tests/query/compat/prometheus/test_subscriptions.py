"""Subscriptions to PromQL queries: what their readers share, and how they end."""

import asyncio
import json
import signal
import socket
import subprocess
import time
from contextlib import aclosing, closing
from http.client import HTTPConnection
from urllib.parse import urlencode

import pytest
from spanhouse_client import ApiError, Spanhouse
from spanhouse_query.compat.prometheus import subscriptions
from spanhouse_query.compat.prometheus.subscriptions import SubscriptionParameters, Subscriptions
from spanhouse_query.http_api import event_stream
from spanhouse_query.http_api.event_stream import KEEP_ALIVE, EventStream, runs_on
from spanhouse_query.http_api.problems import Problem
from spanhouse_storage import StoreUnavailable
from starlette.responses import Response

from tests.access.guide import manage
from tests.query.web.events import events
from tests.support.children import Child
from tests.support.command import running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.programs import require_program

PATH = "/api/v1/metrics/stream"


def test_event_is_the_response_of_an_instant_query_with_its_warnings(service, tenant):
    query = {"query": "quantile(2, vector(1))"}

    (event,) = events(service.response(PATH, {**query, "lasting": "1ms"}, tenant=tenant).text)

    expected = service.get("/prometheus/api/v1/query", query, tenant=tenant)
    assert "quantile value should be between 0 and 1" in event["warnings"][0]
    assert event["warnings"] == expected["warnings"]
    assert event["data"]["result"][0]["value"][1] == expected["data"]["result"][0]["value"][1] == "+Inf"


def test_event_stays_on_one_line_whatever_its_labels_contain(service):
    text = "a\r\nb\x85c\u2028d\u2029e"
    query = f'label_replace(vector(1), "text", {json.dumps(text)}, "", "")'

    (event,) = events(service.response(PATH, {"query": query, "lasting": "1ms"}).text)

    assert event["data"]["result"][0]["metric"] == {"text": text}


@pytest.mark.parametrize(
    ("parameters", "name"),
    [
        ({}, "query"),
        ({"query": "sum("}, "query"),
        ({"query": 'label_replace(vector(1), "a", "", "b", "(")'}, "query"),
        ({"query": "1", "interval": "999ms"}, "interval"),
        ({"query": "1", "interval": "often"}, "interval"),
        ({"query": "1", "step": "5s"}, "step"),
    ],
)
def test_bad_subscription_is_refused_before_the_stream(service, parameters, name):
    response = service.response(PATH, {**parameters, "lasting": "1ms"})

    assert (response.status_code, response.json()["parameter"]) == (400, name)


class Evaluations:
    """Subscriptions whose evaluations end when the test gives them an outcome. Their interval is a nanosecond."""

    def __init__(self, monkeypatch):
        self.outcomes, self.running, self.failures = asyncio.Queue(), [], []
        self._subscriptions = Subscriptions(None, runs_on, self.failures.append, None)
        monkeypatch.setattr(Subscriptions, "_evaluate", self._evaluate)

    async def _evaluate(self, tenant, subscription):
        self.running.append((tenant, subscription.query))
        try:
            outcome = await self.outcomes.get()
        finally:
            self.running.remove((tenant, subscription.query))
        self.outcomes.task_done()
        if isinstance(outcome, Exception):
            raise outcome
        return Response(json.dumps(outcome))

    async def finish(self, *outcomes):
        for outcome in outcomes:
            self.outcomes.put_nowait(outcome)
        await self.outcomes.join()

    async def subscribe(self, tenant="shop", query="up"):
        parameters = SubscriptionParameters(query=query).model_copy(update={"interval": 1})
        reader = self._subscriptions._events(tenant, parameters)
        await anext(reader)
        return reader


@pytest.mark.anyio
async def test_readers_share_each_event_and_a_slow_one_gets_the_newest(monkeypatch):
    evaluations = Evaluations(monkeypatch)
    evaluations.outcomes.put_nowait(1)
    async with aclosing(await evaluations.subscribe()) as fast, aclosing(await evaluations.subscribe()) as slow:
        assert await anext(fast) is await anext(slow)
        for value in (2, 3, 4):
            await evaluations.finish(value)
            assert events((await anext(fast)).decode()) == [value]

        assert events((await anext(slow)).decode()) == [4]


@pytest.mark.anyio
async def test_evaluation_stops_with_the_last_reader(monkeypatch):
    monkeypatch.setattr(subscriptions, "KEEP_ALIVE_SECONDS", 0.01)
    evaluations, other_tasks = Evaluations(monkeypatch), asyncio.all_tasks()
    evaluations.outcomes.put_nowait(1)
    first, last = await evaluations.subscribe(), await evaluations.subscribe()

    await first.aclose()
    assert [await anext(last), await anext(last)] == [b"event: result\ndata: 1\n\n", KEEP_ALIVE]
    assert evaluations.running == [("shop", "up")]

    await last.aclose()
    await asyncio.wait(asyncio.all_tasks() - other_tasks, timeout=MAX_SECONDS)
    assert (evaluations.running, asyncio.all_tasks() - other_tasks) == ([], set())


@pytest.mark.anyio
async def test_limit_counts_the_different_subscriptions_of_one_tenant(monkeypatch):
    monkeypatch.setattr(subscriptions, "_MAX_FEEDS", 1)
    evaluations = Evaluations(monkeypatch)
    evaluations.outcomes.put_nowait(1)
    async with aclosing(await evaluations.subscribe()), aclosing(await evaluations.subscribe()):
        with pytest.raises(Problem, match="1 different subscriptions"):
            await evaluations.subscribe(query="down")
        for _ in range(3):  # the first subscription takes some
            evaluations.outcomes.put_nowait(1)
        await (await evaluations.subscribe("billing", "down")).aclose()


@pytest.mark.anyio
async def test_failed_evaluation_is_an_event_and_refuses_new_readers(monkeypatch):
    evaluations = Evaluations(monkeypatch)
    evaluations.outcomes.put_nowait(1)
    async with aclosing(await evaluations.subscribe()) as reader:
        await evaluations.finish(StoreUnavailable("no connection"))
        assert (await anext(reader)).startswith(b'event: error\ndata: {"type":"store-unavailable"')
        with pytest.raises(Problem, match="no connection"):
            await evaluations.subscribe()

        await evaluations.finish(2)
        assert await anext(reader) == b"event: result\ndata: 2\n\n"
    assert evaluations.failures == ["store-unavailable"]


@pytest.mark.anyio
async def test_evaluation_stops_after_lasting_although_the_reader_is_stalled(monkeypatch):
    monkeypatch.setattr(event_stream, "_LAST_EVENT_SECONDS", 0.01)
    evaluations, has_ended = Evaluations(monkeypatch), asyncio.Event()
    evaluations.outcomes.put_nowait(1)

    async def send(message):
        if message.get("body") == b"":
            has_ended.set()
        elif "body" in message:
            await asyncio.Future()

    stream = EventStream(await evaluations.subscribe(), None, end=time.monotonic())
    await asyncio.wait_for(stream.stream_response(send), MAX_SECONDS)
    await asyncio.sleep(0)

    assert (has_ended.is_set(), evaluations.running) == (True, [])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("subscriptions") / "data", "--access=required") as server:
        yield server


def client_of(server, name, tenant):
    return Spanhouse(server.url, token=manage(server, f"tokens add {name} --role=viewer@{tenant}"), timeout=MAX_SECONDS)


def send_stock(server, tenant, value, shelf="a"):
    point = number(value, {"shelf": shelf}, at=time.time_ns())
    server.export(metrics_request({"shop": [gauge("stock", point, unit="")]}), tenant)


def values(rows):
    return [row["value"][1] for row in rows]


@pytest.mark.slow
def test_each_tenant_gets_its_new_values(server):
    shop, bank = client_of(server, "shop", "shop"), client_of(server, "bank", "bank")
    with (
        closing(shop.subscribe("stock", interval="1s")) as own,
        closing(bank.subscribe("stock", interval="1s")) as other,
    ):
        assert next(own) == next(other) == []
        for value in (7, 8):
            send_stock(server, "shop", value)
            eventually(lambda value=value: values(next(own)) == [str(value)])
            assert next(other) == []
        assert next(bank.subscribe("stock", interval="1s")) == []

    for client, status in ((bank, 403), (Spanhouse(server.url), 401)):
        with pytest.raises(ApiError) as refusal:
            next(client.subscribe("stock", tenant="shop"))
        assert refusal.value.status == status


@pytest.mark.slow
def test_revoked_token_ends_only_its_own_subscriptions(server):
    clients = [client_of(server, name, "depot") for name in ("leaving", "staying")]
    first, second, staying = (clients[index].subscribe("time()", interval="1d") for index in (0, 0, 1))
    limited = clients[0].subscribe("time()", interval="1d", lasting="1h", on_error=print)
    result = next(staying)
    assert next(first) == next(second) == next(limited) == result  # one evaluation

    manage(server, "tokens revoke leaving")

    for subscription in (first, second, limited):
        with pytest.raises(ApiError, match="401"):
            next(subscription)
    with closing(staying):  # it still holds the evaluation
        assert next(clients[1].subscribe("time()", interval="1d")) == result


@pytest.mark.slow
def test_client_raises_a_later_error_or_passes_it_on(server):
    client, errors = client_of(server, "mill", "mill"), []
    query = "(stock > 0) + on () vector(1)"  # fails while two shelves have stock

    def empty_shelf(error):
        errors.append(error.status)
        send_stock(server, "mill", 0, "b")

    strict, lenient = (client.subscribe(query, interval="1s", on_error=handler) for handler in (None, empty_shelf))
    assert next(strict) == next(lenient) == []
    for shelf in "ba":
        send_stock(server, "mill", 1, shelf)

    with pytest.raises(ApiError, match=r"400: .*match"):
        list(strict)
    with closing(lenient):
        assert values(next(rows for rows in lenient if errors)) == ["2"]
    assert set(errors) == {400}


@pytest.mark.slow
def test_curl_gets_events_at_once_and_shutdown_ends_the_stream(tmp_path):
    with running_server("up", tmp_path / "data") as server:
        command = [require_program("curl"), "-sN", "--compressed", "--noproxy", "*"]
        with Child([*command, f"{server.url}{PATH}?query=1&interval=1h"], stdout=subprocess.PIPE) as curl:
            assert curl.stdout.readline() == b"event: result\n"

            assert server.stop(signal.SIGTERM) == 0
            assert curl.wait() == 0  # the response ended regularly
        assert "graceful" not in server.log


@pytest.mark.slow
@pytest.mark.parametrize("path", [f"{PATH}?query=1", "/api/v1/stream"])
def test_head_leaves_the_connection_free_for_the_next_request(server, path):
    token = manage(server, f"tokens add head{len(path)} --role=viewer@shop")
    with closing(HTTPConnection(server.addresses["http"], timeout=MAX_SECONDS)) as connection:
        for _ in range(2):
            connection.request("HEAD", path, headers={"authorization": f"Bearer {token}"})
            with connection.getresponse() as response:
                assert (response.status, response.headers.get_content_type()) == (200, "text/event-stream")


@pytest.mark.slow
def test_stalled_reader_causes_no_error_at_shutdown(tmp_path):
    query = "vector(1)"
    for value in ("x" * 1000, "$1" * 100):
        query = f'label_replace({query}, "a", "{value}", "a", "(.*)")'
    for index in range(100):  # 10 MB are more than the buffers of a connection hold
        query = f'label_join({query}, "a{index}", "", "a")'
    with running_server("up", tmp_path / "data") as server, socket.socket() as reader:
        reader.connect(("127.0.0.1", int(server.url.rpartition(":")[2])))
        reader.sendall(f"GET {PATH}?{urlencode({'query': query})} HTTP/1.1\r\nhost: localhost\r\n\r\n".encode())
        eventually(lambda: b"event: result" in reader.recv(1000, socket.MSG_PEEK))

        assert server.stop(signal.SIGTERM) == 0
    assert " ERROR " not in server.log

"""Spans give the answers of one batch if they are shuffled, split and repeated, and a collector is killed meanwhile."""

import json
import random
import signal
import time
from contextlib import ExitStack

import pytest

from tests.support import related_spans as shapes
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.request_answers import describe_requests
from tests.support.spans import SECOND, group_by_service
from tests.support.spans import request as export_request
from tests.system.api import count_spans, is_log_empty, wait_for_rollup

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

MINUTE = 60 * SECOND


def describe(server, tenant, start):
    time_range = {"from_": start - 10 * MINUTE, "to": start + 2 * MINUTE}
    answers = describe_requests(lambda path, **query: server.get_json(f"/api/v1/{path}", tenant, **time_range, **query))
    for service in shapes.REQUESTS:
        body = json.dumps({"service": service, "objective": 99, "faster_than": "55ms"}).encode()
        headers = {"content-type": "application/json", "x-scope-orgid": tenant}
        status, slo = server.post("/api/v1/slos/preview", body, headers, "http")
        assert status == 200, slo
        answers[service, "slo"] = [round(json.loads(slo)[name], 6) for name in ("total", "errors")]
    return answers


def count_requests(server, tenant):
    services = server.get_json("/api/v1/services", tenant)["services"]
    return {row["service"]: (row["requests"], row["errors"]) for row in services}


@pytest.mark.parametrize("place", ["embedded", "two collectors on two shards"])
def test_answers_equal_those_of_one_batch(place, tmp_path, request):
    generator, start = random.Random(place), time.time_ns() - 3 * MINUTE
    spans = [pair for has_flags in (True, False) for pair in shapes.all_shapes(generator, start, has_flags=has_flags)]
    batches = shapes.shuffled_batches(generator, spans, 8)
    flags, options = [], {}
    if place != "embedded":
        shards = request.getfixturevalue("shards")
        flags = shards.flags
        options = {"cold": True, "module": "tests.system.on_shards", "OTHER_SHARD": shards.config_of(1).url}

    def start_server(stack, name):
        return stack.enter_context(running_server("up", tmp_path / name, *flags, **options))

    with ExitStack() as stack:
        servers = [start_server(stack, name) for name in (["first", "second"] if flags else ["first"])]
        servers[0].export(export_request(group_by_service(spans)), "whole")
        for number, batch in enumerate(batches):
            server = servers[number % len(servers)]
            server.export(export_request(group_by_service(batch)), "parts")
            if number == 4:  # the first server leads, and has just acknowledged this batch
                server.stop(signal.SIGKILL)
                server = servers[0] = start_server(stack, "first")
            eventually(lambda server=server: is_log_empty(server))
        eventually(lambda: count_spans(server, "parts") == len(spans))
        eventually(lambda: count_requests(server, "parts") == count_requests(server, "whole"))
        wait_for_rollup(server)

        expected, actual = (describe(server, tenant, start) for tenant in ("whole", "parts"))

    for service, (requests, errors) in shapes.REQUESTS.items():
        assert expected["services"][service][:2] == (2 * requests, 2 * errors)
        assert expected[service, "slo"][0] == 2 * requests
    for key in expected:
        assert actual[key] == expected[key], key

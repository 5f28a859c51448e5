"""After the corrections, the same spans give the same answers, in any order and batches."""

import random
import time
from contextlib import suppress

import pytest

from tests.query.edge_rollup import correct, create_corrections, create_rollup, run_step
from tests.support import related_spans as shapes
from tests.support.effort import IS_RELEASE
from tests.support.field_traces import Trace
from tests.support.request_answers import describe_requests
from tests.support.spans import SECOND, group_by_service, request

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock", "empty_tables")]

MINUTE = 60 * SECOND


def send(service, tenant, *segments):
    for spans in segments:
        service.feed([request(group_by_service(spans))], tenant=tenant)


def reader(service, tenant, start):
    time_range = {"from": start - 10 * MINUTE, "to": start + 2 * MINUTE}
    return lambda path, **parameters: service.get(f"/api/v1/{path}", time_range | parameters, tenant=tenant)


@pytest.mark.parametrize("seed", range(4 if IS_RELEASE else 1))
@pytest.mark.parametrize("has_flags", [True, False], ids=["flags", "no flags"])
@pytest.mark.parametrize("age", [20 * SECOND, 30 * MINUTE], ids=["timely", "late"])
def test_shuffled_and_repeated_spans_give_the_answers_of_one_batch(service, tenant, age, has_flags, seed):
    generator, start = random.Random(seed), time.time_ns() - age
    spans = shapes.all_shapes(generator, start, has_flags=has_flags)
    job, rollup = create_corrections(service), create_rollup(service)
    send(service, f"{tenant}-whole", spans)

    for batch in shapes.shuffled_batches(generator, spans, 6):
        send(service, tenant, batch)
        if generator.random() < 0.6:
            run_step(service, job)
            run_step(service, rollup)
            reader(service, tenant, start)("services")  # fills the caches
    correct(service, job)
    run_step(service, rollup)

    expected = describe_requests(reader(service, f"{tenant}-whole", start))
    assert {name: expected["services"][name][:2] for name in shapes.REQUESTS} == shapes.REQUESTS
    actual = describe_requests(reader(service, tenant, start))
    for key in expected:
        assert actual[key] == expected[key], key

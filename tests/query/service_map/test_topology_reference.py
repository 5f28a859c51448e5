import random

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.query.service_map.reference_topology import DATABASE, QUEUE, Calls, Plan, check_topology, name_of
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import SECOND

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 25) * MINUTE
END = START + 20 * MINUTE
INSTANCES = [
    Instance("web", "w0", "north"),
    Instance("web", "w1", "south"),
    Instance("cart", "c0", "north"),
    Instance("cart", "c1", "south"),
    Instance("mail", "", "north"),
    Instance("batch", "b0"),
]


@pytest.mark.slow
@settings(max_examples=examples(12), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_topology_equals_the_reference(service, seed):
    tenant = fresh_tenant()
    rnd = random.Random(seed)
    plan = random_plan(rnd)
    traffic = Traffic()
    for at, calls, alive in (
        (START - 2 * MINUTE, plan.before, plan.alive_before),
        (END - MINUTE, plan.now, plan.alive_now),
    ):
        send(traffic, at, plan, calls)
        for instance in INSTANCES:
            if name_of(instance) in alive:
                traffic.alive(instance, at)
    exports = list(traffic.exports())
    service.feed(rnd.sample(exports, len(exports)), tenant=tenant)

    topology = service.get("/api/v1/topology", {"from": START, "to": END}, tenant=tenant)

    check_topology(plan, topology)


def random_plan(rnd):
    """Create calls between instances, some of which stop or lose connections."""
    density = rnd.choice((0.1, 0.2, 0.4))
    instances = [instance for instance in INSTANCES if rnd.random() < 0.9]
    remaining = [instance for instance in instances if rnd.random() < 0.9]
    return Plan(
        instances,
        random_calls(rnd, instances, density),
        random_calls(rnd, remaining, density * rnd.random()),
        {name_of(instance) for instance in instances if rnd.random() < 0.5},
        {name_of(instance) for instance in remaining if rnd.random() < 0.8},
    )


def random_calls(rnd, instances, density):
    calls = []
    names = [name_of(instance) for instance in instances]
    for client in names:
        for server in (*names, DATABASE):
            if rnd.random() < density:
                times = rnd.choice((1, 3, 9, 10, 12))
                calls.append(Calls(client, server, times, rnd.choice((0, 0, 1, times))))
    for name in names:
        if rnd.random() < density:
            calls.append(Calls(name, QUEUE, 10))
        elif rnd.random() < density:
            calls.append(Calls(QUEUE, name, rnd.choice((3, 10))))
    return calls


def send(traffic, at, plan, calls):
    by_name = {name_of(instance): instance for instance in plan.instances}
    for call in calls:
        if call.server == QUEUE:
            traffic.messages(by_name[call.client], QUEUE[0], None, at, call.times)
        elif call.client == QUEUE:
            traffic.receipts(QUEUE[0], by_name[call.server], at, call.times)
        elif call.server == DATABASE:
            traffic.queries(by_name[call.client], DATABASE[0], at, call.times, failed=call.failed)
        else:
            traffic.calls(by_name[call.client], by_name[call.server], at, call.times, failed=call.failed)

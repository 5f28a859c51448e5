import threading
import time

import anyio
import pytest
from anyio import from_thread, to_thread
from spanhouse_query.store_access.computation_queue import ComputationQueue
from spanhouse_query.store_access.compute_budget import (
    MAX_OPERATIONS,
    SMALL_REQUEST,
    ComputationCancelled,
    ComputationTooLarge,
    ComputeBudget,
    charge,
    check_deadline,
    limit_computation,
    stop_when_cancelled,
)


def new_budget(queue, tenant="shop", seconds=60.0):
    return ComputeBudget(tenant, time.monotonic() + seconds, queue)


def test_work_above_limit_is_rejected_before_it_starts():
    with (
        limit_computation("shop", 60),
        pytest.raises(ComputationTooLarge, match=r"compute 200 windows, .* limit of 100 for one"),
    ):
        charge(200, MAX_OPERATIONS // 100, "200 windows")


def test_costs_of_one_request_add_up():
    with limit_computation("shop", 60):
        charge(MAX_OPERATIONS - 1, 1, "sums")
        with pytest.raises(ComputationTooLarge):
            charge(2, 1, "sums")


def test_work_outside_a_request_is_not_limited():
    charge(2 * MAX_OPERATIONS, 1, "sums")
    check_deadline()


def test_small_request_does_not_wait_for_large_one():
    queue = ComputationQueue(slots=1)
    large = new_budget(queue)
    large.charge(SMALL_REQUEST + 1, 1, "sums")

    small = new_budget(queue, seconds=0.5)
    small.charge(SMALL_REQUEST, 1, "sums")

    assert small.operations == SMALL_REQUEST


def test_large_request_waits_until_its_deadline():
    queue = ComputationQueue(slots=1)
    new_budget(queue).charge(SMALL_REQUEST + 1, 1, "sums")

    with pytest.raises(TimeoutError):
        new_budget(queue, seconds=0.05).charge(SMALL_REQUEST + 1, 1, "sums")


def test_closed_budget_cannot_take_a_slot_again():
    queue = ComputationQueue(slots=1)
    closed = new_budget(queue)
    closed.charge(SMALL_REQUEST + 1, 1, "sums")
    closed.close()

    with pytest.raises(ComputationCancelled):
        closed.charge(1, 1, "sums")
    new_budget(queue, seconds=0.5).charge(SMALL_REQUEST + 1, 1, "sums")


def test_cancelled_request_stops_its_thread():
    stopped = threading.Event()

    def work(budget):
        try:
            while True:
                budget.check_deadline()
        except ComputationCancelled:
            stopped.set()

    async def run():
        with limit_computation("shop", 60) as budget, anyio.move_on_after(0.05):
            async with anyio.create_task_group() as tasks:
                tasks.start_soon(stop_when_cancelled, anyio.Event())
                await anyio.to_thread.run_sync(work, budget)

    anyio.run(run)

    assert stopped.is_set()


@pytest.mark.anyio
async def test_thread_of_a_cancelled_request_stops_at_its_next_check():
    checks = 0

    def compute():
        nonlocal checks
        for checks in range(1, 10):
            if checks == 3:
                from_thread.run_sync(request.cancel)
            check_deadline()

    with anyio.CancelScope() as request, limit_computation("tenant", 600):
        await to_thread.run_sync(compute)

    assert (request.cancelled_caught, checks) == (True, 3)

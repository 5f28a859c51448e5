import math
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from spanhouse_query.store_access.computation_queue import ComputationQueue, TooManyComputations
from spanhouse_query.store_access.compute_budget import ComputeBudget


def test_tenants_take_turns_and_only_the_one_with_a_full_queue_is_refused():
    queue, order = ComputationQueue(slots=1, max_waiting=2), []

    def compute(tenant):
        budget = ComputeBudget(tenant, math.inf, queue)
        queue.acquire(budget)
        order.append(tenant)
        queue.release(budget)

    first = ComputeBudget("busy", math.inf, queue)
    queue.acquire(first)
    with ThreadPoolExecutor(3) as threads:
        for count, tenant in enumerate(["busy", "busy", "quiet"], 1):
            threads.submit(compute, tenant)
            while queue.turns.count_waiting() < count:
                time.sleep(0.001)
        with pytest.raises(TooManyComputations, match="too many large queries"):
            compute("busy")
        queue.release(first)

    assert order == ["quiet", "busy", "busy"]

"""The cache changes no answer of the API, whatever happens to the stored data."""

import random
import time
from contextlib import closing, nullcontext

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from spanhouse_alerting.commits import quotes
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_runtime.units import DAY_NS, DAY_S, MINUTE_NS, SECOND_NS
from spanhouse_storage.deletion.mutations import LIMITS, Mutations
from spanhouse_storage.deletion.selection import Selection
from spanhouse_storage.deletion.steps import delete_selection
from spanhouse_storage.engine.write_counts import WRITE_COUNTS
from spanhouse_storage.tables import TTLS

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.support.clock import using_clock
from tests.support.effort import examples
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import CLIENT, SERVER, request, span

pytestmark = [
    pytest.mark.slow,
    pytest.mark.not_on_cluster("replicas lag, and a deletion waits for other processes"),
    pytest.mark.usefixtures("real_clock"),
]


class Scenario:
    """A tenant with old and recent data. Its clock stands still, so that no entry of the cache ends by time alone."""

    def __init__(self, service, rnd):
        self.service, self.rnd, self.tenant = service, rnd, fresh_tenant()
        self.now = time.time_ns()  # the rollup follows the clock of ClickHouse
        self.old, self.recent = self.now - 3 * DAY_NS, self.now - 10 * MINUTE_NS
        self.times = [self.old, self.recent]
        self.roots = {start: span("GET /", kind=SERVER, start=start) for start in self.times}
        self.callees = []
        service.feed([request({"web": list(self.roots.values())})], tenant=self.tenant)

    def insert(self):
        """Add a call to a new service to each trace, and a point of this service."""
        for start in self.times:
            callee = f"service-{self.rnd.getrandbits(32)}"
            client = span("call", parent=self.roots[start], kind=CLIENT, start=start)
            server = span("handle", parent=client, kind=SERVER, start=start, error=self.rnd.random() < 0.5)
            self.service.feed([request({"web": [client], callee: [server]})], tenant=self.tenant)
            points = metrics_request({callee: [gauge("level", number(self.rnd.randrange(100), at=start), unit="")]})
            self.service.store.insert_metrics(self.tenant, points.SerializeToString())
        self.callees.append(callee)

    def roll_up(self):
        roll_up(self.service)

    def delete(self):
        store, selection = self.service.store, Selection.of_service(self.tenant, self.callees.pop())
        with closing(store.open_pool(2, LIMITS)) as pool:
            mutations = Mutations(pool, selection)
            self.service.client.portal.call(delete_selection, store, mutations, quotes, nullcontext, lambda _: None)

    def expire(self):
        """Remove the old day as the engine's merges do, without a counted write. Answers follow within a minute."""
        store, cutoff = self.service.store, (self.times.pop(0) // DAY_NS + 1) * DAY_S
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(WRITE_COUNTS, "record", lambda _: None)
            for table, ttl in TTLS.items():
                is_expired = f"{ttl.time} < toDateTime({cutoff}, 'UTC')"
                if store.rows(f"SELECT 1 FROM {table} WHERE {is_expired} LIMIT 1"):
                    store.command(f"ALTER TABLE {table} DELETE WHERE {is_expired} SETTINGS mutations_sync = 1")
        self.now += MINUTE_NS

    def answers(self):
        requests = [(f"/api/v1/traces/{root.trace_id.hex()}", {}) for root in self.roots.values()]
        for start in (self.old, self.recent):
            time_range = {"from": start - 2 * MINUTE_NS, "to": start + 2 * MINUTE_NS}
            requests += [("/api/v1/services", time_range), ("/api/v1/service-map", time_range)]
            requests.append(("/prometheus/api/v1/query", {"query": "level", "time": start // SECOND_NS + 1}))
        with using_clock(lambda: self.now):
            return [content(self.service.response(*arguments, tenant=self.tenant)) for arguments in requests]

    def uncached_answers(self):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(QueryCache, "find", lambda *_: None)
            patch.setattr(QueryCache, "put", lambda *_: None)
            return self.answers()


def content(response):
    """Return an answer without the cost of its computation."""
    assert response.status_code in (200, 404), response.text
    answer = response.json()
    if "meta" in answer:
        del answer["meta"]["rows_read"], answer["meta"]["elapsed_ms"]
    return answer


# An example takes seconds, so most runs try one, and none is shrunk.
@settings(max_examples=max(1, examples(12) // 3), deadline=None, phases=[Phase.explicit, Phase.generate])
@given(st.permutations([Scenario.insert, Scenario.roll_up, Scenario.delete, Scenario.expire]), st.integers(0, 2**32))
def test_cached_answers_equal_uncached_ones_after_each_change(service, changes, seed):
    scenario = Scenario(service, random.Random(seed))
    scenario.insert()
    scenario.roll_up()
    previous = scenario.answers()

    for change in changes:
        change(scenario)

        answers = scenario.answers()
        assert answers == scenario.uncached_answers(), change.__name__
        assert answers != previous, change.__name__
        previous = answers

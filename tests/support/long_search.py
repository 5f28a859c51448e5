"""Log records for a search that needs several windows, and thus several requests with `answer_after=0s`."""

import time

from tests.support.command import RunningServer
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import SECOND

# No index serves this filter.
RETRIES = "attempt > 0"
ORDER_ID = "9c0ffee1deadbeef42a7b3c5"


def store_bursts(server: RunningServer, tenant: str) -> None:
    """Store three bursts, 15 minutes apart, each with one retry. Their density makes a window ten minutes long."""
    now = time.time_ns()
    for attempt in (1, 2, 3):
        instant = now - (46 - 15 * attempt) * 60 * SECOND
        noise = [record("ok", at=instant) for _ in range(1999)]
        noise[0] = record(f"order {ORDER_ID}" + "x" * (attempt > 1), at=instant)
        retry = record(f"retry {attempt}", at=instant, attributes={"attempt": attempt})
        server.export(logs_request({"web": [*noise, retry]}), tenant)

    def is_stored() -> bool:
        counts = server.get_json("/api/v1/logs/counts", tenant, step="1m")
        return counts["total"] == 6000 and counts["meta"]["freshness"] is not None

    eventually(is_stored)
    eventually(lambda: len(server.get_json("/api/v1/logs", tenant, q=RETRIES)["logs"]) == 3)

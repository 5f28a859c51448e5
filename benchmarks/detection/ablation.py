"""`spanhouse`, with a switch for each excuse. The file `without` in the data directory names the one that is off.

A replay costs little after the first. Comparisons do not depend on excuses, nor does one excuse depend on another, so
both are computed once. If an excuse never held in a replay, the result without it is the same. The rules for jobs
and quiet routes have no excuses, and are left out.
"""

from __future__ import annotations

import runpy
import sys
from pathlib import Path
from typing import Any

import anyio
from spanhouse_alerting.evaluation.replay import Replay
from spanhouse_alerting.http_api import replay
from spanhouse_alerting.leader.worker import TenantWorker
from spanhouse_detection import gauge
from spanhouse_detection.excuse import excuses

from benchmarks.detection.dataset import SWITCH


class _Ablation:
    """Replaces some functions of the product. held: the excuses that have held in the present replay."""

    def __init__(self, switch: Path) -> None:
        self._switch = switch
        self._held: set[str] = set()
        self._results: dict[object, Any] = {}
        self._compare, gauge.compare = gauge.compare, self.compare
        self._replay, replay.replay = replay.replay, self.replay
        TenantWorker.run = _rest
        excuses.EXCUSES = tuple(row._replace(holds=self._with_switch(row)) for row in excuses.EXCUSES)

    @property
    def _without(self) -> str:
        return self._switch.read_text("utf-8") if self._switch.exists() else ""

    async def replay(self, queries: Any, group: Any, start: int, end: int, *arguments: Any, **options: Any) -> Any:
        if not any("confirmed" in rule.expr for rule in group.rules):
            return Replay((), ())
        key = queries.tenant, group.name, start, end
        if key in self._results and self._without not in self._results[key][1]:
            return self._results[key][0]
        self._held = set()
        result = await self._replay(queries, group, start, end, *arguments, **options)
        if not self._without:
            self._results[key] = result, self._held
        return result

    async def compare(self, inquiry: Any, measure: Any) -> Any:
        key = inquiry.context.reader.tenant, measure, inquiry.size, inquiry.steps
        if key not in self._results:
            self._results[key] = await self._compare(inquiry, measure)
        return self._results[key]

    def _with_switch(self, excuse: Any) -> Any:
        async def holds(lookup: Any, suspect: Any) -> bool:
            if excuse.name == self._without:
                return False
            series = lookup.context.reader.tenant, lookup.measure, lookup.inquiry.size, *suspect.labels.items()
            if (key := (excuse.name, series, suspect.at, suspect.began)) not in self._results:
                self._results[key] = await excuse.holds(lookup, suspect)
            if self._results[key]:
                self._held.add(excuse.name)
            return bool(self._results[key])

        return holds


async def _rest(_worker: TenantWorker) -> None:
    """Stand in for the rounds of the running rules, which would take most of the time."""
    await anyio.sleep_forever()


if __name__ == "__main__":
    (directory,) = (argument.partition("=")[2] for argument in sys.argv if argument.startswith("--data-dir="))
    _Ablation(Path(directory, SWITCH))
    runpy.run_module("spanhouse_cli", run_name="__main__")

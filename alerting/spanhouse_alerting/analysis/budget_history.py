"""The requests of an objective over its window, from which its burn-down follows."""

from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Floats, Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.config_file import format_duration_ms
from spanhouse_runtime.units import MINUTE_MS, round_up

from spanhouse_alerting.analysis.slo import Slo
from spanhouse_alerting.evaluation.promql import evaluate_expression

_STEPS = tuple(minutes * MINUTE_MS for minutes in (1, 5, 15, 60, 180, 360, 1440))
_MAX_POINTS = 200


@dataclass(frozen=True, slots=True)
class BudgetHistory:
    """The numbers of all and of bad requests in the steps that end at some instants."""

    steps: Steps
    total: Floats
    errors: Floats


async def read_history(queries: TenantQueries, slo: Slo, now: int) -> BudgetHistory:
    """Return the steps of the window from the first one with requests on. A short history gets short steps."""
    # The increase of a received counter needs two points in a step.
    lengths = _STEPS[1:] if slo.total else _STEPS
    start, steps = now - slo.window, None
    while True:
        step = next((step for step in lengths if now - start <= step * _MAX_POINTS), lengths[-1])
        if steps and step == steps.step:
            break
        # The last step ends now. The others end at multiples of their length, where the rollups are exact.
        steps = Steps(start - start % step + step, round_up(now, step), step)
        total = await _read(queries, slo.expressions(format_duration_ms(step))[1], steps, now)
        if not total.any():
            return BudgetHistory(steps, total, total)
        start = max(start, int(steps.instants[np.flatnonzero(total)[0]]) - step)
    total = total[np.flatnonzero(total)[0] :]
    steps = Steps(steps.last - (total.size - 1) * step, steps.last, step)
    return BudgetHistory(steps, total, await _read(queries, slo.expressions(format_duration_ms(step))[0], steps, now))


async def _read(queries: TenantQueries, expr: str, steps: Steps, now: int) -> Floats:
    values: Floats = (await evaluate_expression(queries, expr, steps, now)).values[0]
    return np.nan_to_num(values)

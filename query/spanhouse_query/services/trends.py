"""Errors and latency in each step of a time range, for each service and for all of them together."""

import numpy as np
from pydantic import BaseModel, Field
from spanhouse_calls.groups import Integers

from spanhouse_query.services.minutes import ServiceMinutes
from spanhouse_query.services.totals import Steps


class ServiceTrend(BaseModel):
    """Errors and latency in the steps of the sparkline."""

    errors: list[int] = Field(description="Number of failed requests in each step.")
    p95_ns: list[int | None] = Field(description="Null for a step without requests.")


def compute_trends(minutes: ServiceMinutes, steps: Steps) -> dict[str, ServiceTrend]:
    """Return the trend of each service."""
    services, group = np.unique(minutes.counts.service, return_inverse=True)
    cell: Integers = group * steps.count + (minutes.starts - steps.start) // steps.length
    cells = len(services) * steps.count
    errors = np.round(np.bincount(cell, minutes.counts.errors, cells)).astype(np.int64).reshape(-1, steps.count)
    occupied, group = np.unique(cell, return_inverse=True)
    sketches, p95 = minutes.sketches.merge(group, len(occupied)), np.full(errors.shape, -1.0)
    p95.flat[occupied] = np.where(sketches.n > 0, np.round(sketches.quantiles([0.95])[:, 0]), -1)
    return {
        minutes.names[service]: ServiceTrend(errors=counts, p95_ns=[None if ns < 0 else int(ns) for ns in durations])
        for service, counts, durations in zip(services.tolist(), errors.tolist(), p95.tolist(), strict=True)
    }

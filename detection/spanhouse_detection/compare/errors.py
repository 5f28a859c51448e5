"""Measures of the share of requests or calls that fail."""

from dataclasses import dataclass, replace

import numpy as np
from spanhouse_query.interface.series import Floats

from spanhouse_detection.compare.measure import Measure, Past, divide, stored_share
from spanhouse_detection.measure.rows import CLIENT_ERROR_CODES, Rows

_LOW_SHARE, _LARGE_SHARE = 0.01, 0.5
_MAX_USUAL_SHARE = 0.9


@dataclass(frozen=True, slots=True)
class Errors(Measure):
    """The share must exceed the size, and twice the usual one. Where that is impossible, nine in ten successes fail."""

    family = "errors"
    default_size = 0.05

    @property
    def minutes(self) -> tuple[int, ...]:
        return 5, 3

    def select(self, rows: Rows, _minutes: int) -> Rows:
        return replace(rows, columns={name: rows.columns[name] for name in ("stored", "requests", "errors")})

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        # An alert may have no history, but shows that its errors are not usual.
        usual = np.where(past.is_unusual & (past.usual[0] == 0), _LOW_SHARE, _estimate_highest_share(past.usual))
        sizes = np.array([[size], [max(size, _LARGE_SHARE)]])
        limit = np.minimum(np.maximum(sizes, np.minimum(2 * usual, 0.9 + 0.1 * usual)), 0.999)
        limit = usual + past.strictness * (limit - usual)
        # This approximates the weight for which the evidence of usual requests is a likelihood ratio.
        weight = (1.4 + 1.2 * np.minimum(limit, 0.5)) * np.log(limit * (1 - usual) / (usual * (1 - limit)))
        excess = (self._count_errors(totals, past) - limit * totals[1]) * stored_share(totals, past.usual)
        return np.asarray(np.where(usual < _MAX_USUAL_SHARE, weight * excess, -totals[0]))

    def describe(self, totals: Floats, _past: Past) -> Floats:
        return totals.take([0, 2, 1], axis=0)

    def _count_errors(self, totals: Floats, _past: Past) -> Floats:
        return np.asarray(totals[2])


@dataclass(frozen=True, slots=True)
class ClientErrors(Errors):
    """The share of requests that get a status code. A crawler adds 404s, so they count only if others are missing."""

    family = "client_errors"
    default_size = 0.2

    @property
    def labels(self) -> tuple[str, ...]:
        return *self.source.labels, "code"

    def select(self, rows: Rows, _minutes: int) -> Rows:
        codes, count = CLIENT_ERROR_CODES, len(CLIENT_ERROR_CODES)
        columns = {name: np.repeat(rows.columns[name], count) for name in ("stored", "requests")}
        columns["errors"] = np.stack([rows.columns[f"code_{code}"] for code in codes], axis=1).ravel()
        columns["is_not_found"] = np.tile([float(code == "404") for code in codes], len(rows.series))
        series = (rows.series[:, np.newaxis] * count + np.arange(count)).ravel()
        return Rows([(*key, code) for key in rows.keys for code in codes], series, rows.start.repeat(count), columns)

    def _count_errors(self, totals: Floats, past: Past) -> Floats:
        expected = divide(past.recent[1] - past.recent[2], past.active)
        chance = np.sqrt(np.maximum(expected, 0) * divide(past.recent[1], past.recent[0]))
        missing = np.maximum(expected - chance - (totals[1] - totals[2]), 0)
        counted = np.minimum(totals[2], divide(missing, expected) * totals[1])
        return np.asarray(np.where(totals[3] > 0, counted, totals[2]))


def _estimate_highest_share(usual: Floats) -> Floats:
    """Return the upper end of the confidence interval of the usual share. It is high for a short history."""
    errors = divide(usual[2], usual[1]) * usual[0]
    return np.minimum(divide(errors + 2 + 1.5 * np.sqrt(errors), usual[0] + 2), _MAX_USUAL_SHARE)

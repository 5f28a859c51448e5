"""Measures of work that is no longer done: requests that stay away, and messages that nobody receives."""

from dataclasses import dataclass, replace

import numpy as np
from spanhouse_query.interface.series import Floats

from spanhouse_detection.compare.measure import Measure, Past, divide, stored_share
from spanhouse_detection.measure.rows import Rows

_MIN_ACTIVE_SHARE = 2 / 3
_MIN_ACTIVE_MINUTES = 2.5
# This is what 15 minutes weigh in the recent totals.
_LONG_RUN = 11.5
_MAX_EVIDENCE = 10
_MIN_MESSAGES = 100
# A minute weighs less than this in the description of an episode, five minutes later.
_FADED_MINUTE = 0.2


@dataclass(frozen=True, slots=True)
class Traffic(Measure):
    """Requests relative to the last half hour. A peak does not raise that level beyond twice the usual one."""

    family = "traffic"
    operator = "below"
    default_size = 0.2

    @property
    def minutes(self) -> tuple[int, ...]:
        return (3,)

    def select(self, rows: Rows, minutes: int) -> Rows:
        stored, requests = rows.columns["stored"], rows.columns["requests"]
        columns = {"stored": stored, "requests": requests, "minutes": np.full(len(stored), float(minutes))}
        logs = np.log(np.maximum(requests, 1))
        return replace(rows, columns=columns | {"logs": logs, "squares": logs**2})

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        stored, _, expected, _ = self.describe(totals, past)
        limit = (1 - past.strictness * (1 - size)) * expected
        steadiness = np.clip((divide(past.active, past.elapsed) - _MIN_ACTIVE_SHARE) / (1 - _MIN_ACTIVE_SHARE), 0, 1)
        # If all services stop at once, it may be the end of a short test.
        needed_minutes = _MIN_ACTIVE_MINUTES if totals[0].any() else _LONG_RUN
        weight = np.where(past.is_unusual, 1, steadiness**2 * (past.active >= needed_minutes))
        shortfall = divide(limit - totals[1], limit)
        # Traffic that comes in bursts has many weak minutes.
        variance = divide(past.recent[4], past.active) - divide(past.recent[3], past.active) ** 2
        drop = np.log((expected + 0.5) / (totals[1] + 0.5))
        most = np.minimum(drop**2 / (3 * np.maximum(variance, 0.01)), _MAX_EVIDENCE)
        evidence = np.minimum(0.4 * stored * np.sqrt(abs(shortfall)), most)
        evidence = np.where(shortfall > 0, weight * evidence, 0.4 * stored * shortfall)
        return np.array([np.where(expected > 0, evidence, -_MAX_EVIDENCE)])

    def describe(self, totals: Floats, past: Past) -> Floats:
        share, rate, earlier_rate = past.ceiling
        recent = np.exp(divide(past.recent[3], past.active))
        # The level from before an outage can be hours old, so it also has to follow the daily cycle.
        cycle = np.where(earlier_rate > 0, divide(rate, np.minimum(earlier_rate, recent)), 1)
        level = recent * np.minimum(np.where(past.is_unusual, cycle, share), 1)
        expected = np.minimum(level, 2 * divide(past.usual[1], past.usual[2]))
        return np.array([level * divide(past.recent[0], past.recent[1]), totals[1], expected, totals[1] > 0])

    def value(self, sums: Floats) -> Floats:
        """Return 0 once the minutes with requests have faded, which their share alone would never reach."""
        return divide(sums[1] * (sums[3] > _FADED_MINUTE), sums[2])

    def rank(self, totals: Floats) -> Floats:
        return np.zeros(totals.shape[1:])

    def find_ceiling(self, days: Floats, is_known: Floats) -> Floats:
        """Return the share of the requests that remains at this time of day, and their rate. A nightly job has 0."""
        before, present, following = days[:, :, 1].swapaxes(0, 1)
        least, most = np.minimum(present, following), np.maximum(before, present)
        shares = np.where(most > 0, divide(least, most), 1) * is_known
        return np.where(is_known.any(axis=0), [shares.max(axis=0), least.max(axis=0) / 60], np.inf)


@dataclass(frozen=True, slots=True)
class Consumption(Measure):
    """How many messages are received for each one sent, relative to the usual number.

    That is not 1 for topics, for batches, or if some receivers send no spans. Senders and receivers may have no common
    environment, so the series without one adds up all.
    """

    family = "consumption"
    operator = "below"
    default_size = 0.75
    forgives = True

    @property
    def labels(self) -> tuple[str, ...]:
        return "server", "environment"

    @property
    def minutes(self) -> tuple[int, ...]:
        return (15,)

    def select(self, rows: Rows, _minutes: int) -> Rows:
        is_sent, count = rows.columns["is_sent"], len(rows.keys)
        columns = {name: rows.columns[name] * is_sent for name in ("stored", "requests")}
        columns["received"] = rows.columns["requests"] * (1 - is_sent)
        # The queue is the server of the messages that are sent, and the client of those that are received.
        queues = [(key[end], key[1]) for end in (0, 2) for key in rows.keys]
        series = rows.series + count * is_sent.astype(np.int64)
        has_environment = np.array([bool(environment) for _, environment in queues], np.bool_)[series]
        twice = np.concatenate([np.arange(len(series)), np.flatnonzero(has_environment)])
        keys = [*queues, *((name, "") for name, _ in queues)]
        series = np.concatenate([series, series[has_environment] + len(queues)])
        return Rows(keys, series, rows.start[twice], {name: column[twice] for name, column in columns.items()})

    def test(self, totals: Floats, past: Past, size: float) -> Floats:
        _, received, expected = self.describe(totals, past)
        shortfall = (1 - past.strictness * (1 - size)) * expected - received
        return np.array([0.4 * shortfall * np.where(totals[0] > 0, stored_share(totals, past.usual), 1)])

    def describe(self, totals: Floats, past: Past) -> Floats:
        is_known = (past.usual[0] >= _MIN_MESSAGES) & (past.usual[2] > 0)
        return np.where(is_known, [totals[0], totals[2] * divide(past.usual[1], past.usual[2]), totals[1]], 0)

    def rank(self, totals: Floats) -> Floats:
        return -divide(totals[2], totals[1])

"""A counter whose measurements reach OpenTelemetry's SDK only as totals with noise."""

from __future__ import annotations

import math
import time
from collections import Counter as Amounts
from collections.abc import Callable, Iterable
from itertools import product
from threading import Lock
from typing import Any

from opendp.domains import atom_domain, vector_domain
from opendp.measurements import make_laplace
from opendp.metrics import l1_distance
from opendp.mod import enable_features
from opentelemetry.metrics import CallbackOptions, Counter, Observation
from opentelemetry.util.types import Attributes

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.forks import reset_in_children
from spanhouse_instrumentation.noise.rules import OTHER, NoiseRule


class NoisyCounter(Counter):
    """A counter with discrete Laplace noise. clock: returns monotonic seconds.

    Each measurement is in exactly one release, so further collections and readers use no budget. Each release has all
    series, because the existence of a series would reveal a measurement.
    """

    def __init__(self, rule: NoiseRule, clock: Callable[[], float] = time.monotonic) -> None:
        enable_features("contrib")  # OpenDP requires this for its Laplace mechanism
        domain = vector_domain(atom_domain(T="i64"))
        self._add_noise = make_laplace(domain, l1_distance(T="i64"), rule.bound / rule.epsilon)
        self._rule = rule
        self._clock = clock
        self._series = list(product(*rule.attributes.values()))
        self._reset()
        reset_in_children(self._reset)

    def _reset(self) -> None:
        self._lock = Lock()
        self._unreleased: Amounts[tuple[str, ...]] = Amounts()
        self._totals = [0] * len(self._series)
        self._peaks = [0] * len(self._series)
        self._start, self._period = self._clock(), 0.0
        self._contributions: Amounts[str] = Amounts()

    @suppress_errors(default=None)
    def add(self, amount: float, attributes: Attributes = None, context: Any = None) -> None:
        if not 0 < amount < math.inf:
            return
        rule, values = self._rule, attributes or {}
        texts = [(_to_text(values.get(name)), choices) for name, choices in rule.attributes.items()]
        series = tuple(text if text in choices else OTHER for text, choices in texts)
        contributor = _to_text(values.get(rule.contributor))
        bounded_amount = min(round(amount), rule.bound)
        with self._lock:
            if rule.contributor:
                bounded_amount = self._take_allowance(contributor, bounded_amount)
            self._unreleased[series] += bounded_amount

    def _take_allowance(self, contributor: str, amount: int) -> int:
        """Return the part of an amount that a contributor may still add in this period."""
        period = (self._clock() - self._start) // self._rule.period
        if period != self._period:
            self._period, self._contributions = period, Amounts()
        allowed_amount = min(amount, self._rule.bound - self._contributions[contributor])
        self._contributions[contributor] += allowed_amount
        return allowed_amount

    def release(self, _options: CallbackOptions | None = None) -> Iterable[Observation]:
        """Add the new measurements with noise to the totals; return the highest so far, because counters never fall."""
        with self._lock:
            amounts, self._unreleased = self._unreleased, Amounts()
        # The SDK runs one callback at a time.
        increases = self._add_noise([amounts[series] for series in self._series])
        self._totals = [total + increase for total, increase in zip(self._totals, increases, strict=True)]
        self._peaks = list(map(max, self._peaks, self._totals))
        return [
            Observation(peak, dict(zip(self._rule.attributes, series, strict=True)))
            for series, peak in zip(self._series, self._peaks, strict=True)
        ]


def _to_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)

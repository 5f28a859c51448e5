"""A meter provider that keeps the measurements of the named metrics from the SDK, and so from all exporters."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from opentelemetry.metrics import Meter, NoOpMeter
from opentelemetry.sdk.metrics import MeterProvider
from wrapt import ObjectProxy

from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.noise.rules import NoiseRule, read_rules

_SCOPE = "spanhouse_instrumentation.noise"
_NO_METER = NoOpMeter(_SCOPE)


def load_noise(source: str) -> dict[str, NoiseRule] | None:
    """Return the rules of SPANHOUSE_OTEL_NOISE, or log why they are invalid and return None."""
    try:
        return read_rules(source)
    except ValueError as error:
        warn_once(f"SPANHOUSE_OTEL_NOISE is invalid, so no metrics are sent: {error}")
        return None


def create_counters(rules: Mapping[str, NoiseRule]) -> dict[str, Any]:
    """Return a counter with noise for each rule, or none if OpenDP is missing."""
    try:
        from spanhouse_instrumentation.noise.counter import NoisyCounter
    except (ImportError, OSError) as error:
        advice = "pip install 'opendp>=0.16,<0.17'"
        warn_once(f"noise needs OpenDP, so these metrics are not sent: {', '.join(rules)}. Run {advice}", error)
        return {}
    return {name: NoisyCounter(rule) for name, rule in rules.items()}


class NoisyMeterProvider(MeterProvider):
    """A meter provider whose named counters exist from the start, so that their first use does not show."""

    def __init__(self, rules: Mapping[str, NoiseRule], *args: Any, **kwargs: Any) -> None:
        self._noise_rules = rules
        self._noisy_counters = create_counters(rules)
        super().__init__(*args, **kwargs)
        meter = super().get_meter(_SCOPE)
        for name, counter in self._noisy_counters.items():
            description = f"With noise: epsilon {rules[name].epsilon:g}, max {rules[name].bound}."
            meter.create_observable_counter(name, [counter.release], description=description)

    def get_meter(self, *args: Any, **kwargs: Any) -> Meter:
        return _GuardedMeter(super().get_meter(*args, **kwargs), self._create_instrument)

    def _create_instrument(self, meter: Meter, method: str, /, name: str, *args: Any, **kwargs: Any) -> Any:
        key = str(name).lower()  # as in the SDK
        if key not in self._noise_rules:
            return getattr(meter, method)(name, *args, **kwargs)
        if method != "create_counter":
            kind = method.removeprefix("create_").replace("_", " ")
            warn_once(f"the {kind} {key} is not recorded: noise can only protect a counter that is called with `add`")
        elif key in self._noisy_counters:
            return self._noisy_counters[key]
        return getattr(_NO_METER, method)(name, *args, **kwargs)


class _GuardedMeter(ObjectProxy):  # type: ignore[misc]
    """A meter that leaves the creation of all kinds of instruments to a function."""

    def __init__(self, meter: Meter, create_instrument: Callable[..., Any]) -> None:
        super().__init__(meter)
        self._self_create_instrument = create_instrument

    def __getattr__(self, name: str) -> Any:
        if name.startswith("create_"):
            return partial(self._self_create_instrument, self.__wrapped__, name)
        return getattr(self.__wrapped__, name)

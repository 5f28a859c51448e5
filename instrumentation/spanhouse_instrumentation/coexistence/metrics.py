"""The global meter provider. The program's measurements reach both our provider and its own, once it sets one."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from functools import partial
from types import SimpleNamespace
from typing import Any

from opentelemetry import metrics
from wrapt import ObjectProxy

from spanhouse_instrumentation.coexistence.stand_in import install_stand_in
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.own_providers import is_called_with_our_provider, program, providers


def use_meter_provider(provider: metrics.MeterProvider) -> None:
    """Use a provider for our metrics, and for a copy of those of the program."""
    providers.meter = provider
    proxy: Any = metrics.get_meter_provider()
    if not hasattr(proxy, "on_set_meter_provider"):  # another tracer has started first
        _share(proxy)
        return

    def on_set_meter_provider(program_provider: metrics.MeterProvider) -> None:
        # The meters of the proxy already have a copy.
        connect_proxy(SimpleNamespace(get_meter=program_provider.get_meter))
        _share(program_provider)

    install_stand_in(metrics, "meter", provider, get_meter=_add_copies(proxy.get_meter))
    connect_proxy, proxy.on_set_meter_provider = proxy.on_set_meter_provider, on_set_meter_provider


@suppress_errors(default=None)
def _share(provider: Any) -> None:
    if not isinstance(provider, metrics.NoOpMeterProvider):
        program.has_meter_provider = True
    provider.get_meter = _add_copies(provider.get_meter)


def _add_copies(get_program_meter: Callable[..., metrics.Meter]) -> Callable[..., Any]:
    meters: dict[str, _Meter] = {}  # the API's proxy would keep a new meter for each call

    def get_meter(*args: Any, **kwargs: Any) -> Any:
        own_meter = providers.meter.get_meter(*args, **kwargs)
        if is_called_with_our_provider():  # some instrumentations ignore their option for the meter provider
            return own_meter
        if (key := repr((args, kwargs))) not in meters:
            meters[key] = _Meter(get_program_meter(*args, **kwargs), own_meter)
        return meters[key]

    return get_meter


def _needs_copy() -> bool:
    return not (program.has_meter_provider and program.exports_metrics)


class _Meter(ObjectProxy):  # type: ignore[misc]
    """A meter that creates each instrument in the program's provider and in ours."""

    def __init__(self, program_meter: metrics.Meter, own_meter: metrics.Meter) -> None:
        super().__init__(program_meter)
        self._self_own_meter = own_meter
        self._self_instruments: dict[str, _Instrument] = {}

    def __getattr__(self, name: str) -> Any:
        if name.startswith("create_observable"):
            return partial(_create_observable, getattr(self.__wrapped__, name), getattr(self._self_own_meter, name))
        return partial(self._create, name) if name.startswith("create_") else getattr(self.__wrapped__, name)

    def _create(self, method: str, /, *args: Any, **kwargs: Any) -> _Instrument:
        if (key := repr((method, args, kwargs))) not in self._self_instruments:
            meters = (self.__wrapped__, self._self_own_meter)
            self._self_instruments[key] = _Instrument(*(getattr(meter, method)(*args, **kwargs) for meter in meters))
        return self._self_instruments[key]


class _Instrument(ObjectProxy):  # type: ignore[misc]
    """A counter, histogram or gauge that passes each measurement to the program's provider and to ours."""

    def __init__(self, program_instrument: Any, own_instrument: Any) -> None:
        super().__init__(program_instrument if program.has_meter_provider else own_instrument)
        self._self_instruments = program_instrument, own_instrument

    def _measure(self, method: str, *args: Any, **kwargs: Any) -> None:
        program_instrument, own_instrument = self._self_instruments
        getattr(program_instrument, method)(*args, **kwargs)
        if _needs_copy():
            getattr(own_instrument, method)(*args, **kwargs)

    def add(self, *args: Any, **kwargs: Any) -> None:
        self._measure("add", *args, **kwargs)

    def record(self, *args: Any, **kwargs: Any) -> None:
        self._measure("record", *args, **kwargs)

    def set(self, *args: Any, **kwargs: Any) -> None:
        self._measure("set", *args, **kwargs)


def _create_observable(
    for_program: Callable[..., Any],
    for_us: Callable[..., Any],
    name: str,
    callbacks: Iterable[Any] | None = None,
    *args: Any,
    **kwargs: Any,
) -> Any:
    observers = [_Observer(callback) for callback in callbacks or ()]
    for_us(name, [observer.observe_for_us for observer in observers], *args, **kwargs)
    return for_program(name, [observer.observe for observer in observers], *args, **kwargs)


class _Observer:
    """A callback that only one provider calls, because it may report what has happened since its last call."""

    def __init__(self, callback: Any) -> None:
        if isinstance(callback, Generator):
            next(callback)
            callback = partial(_resume, callback)
        self._callback = callback
        self._observations: list[metrics.Observation] = []

    def observe(self, options: metrics.CallbackOptions) -> list[metrics.Observation]:
        self._observations = list(self._callback(options))
        return self._observations

    def observe_for_us(self, options: metrics.CallbackOptions) -> list[metrics.Observation]:
        if not program.has_meter_provider:
            return self.observe(options)
        return self._observations if _needs_copy() else []


def _resume(generator: Generator[Any, Any, None], options: metrics.CallbackOptions) -> Any:
    try:
        return generator.send(options)
    except StopIteration:
        return ()

"""Access to the module spanhouse-native, which converts WAL segments to blocks of rows (docs/adr/0021)."""

from functools import cache
from importlib.metadata import version
from typing import NamedTuple

from clickhouse_connect.driver.client import Client
lazy import spanhouse_native

from spanhouse_storage.config import NO_OVERRIDES, SpanOverrides
from spanhouse_storage.engine.interface import TRACES, Signal
from spanhouse_storage.errors import DataRefused, StoreError

_SCHEMA = 43  # the latest migration that changed the blocks or the arguments

_FULL_METRICS = "SELECT tenant, metric, services FROM metric_limits FINAL WHERE is_full"
# Each insert reads these. The hour does not end now, so that all series continue after an outage of the store.
_KNOWN_SERIES = """
WITH (tenant, metric) IN (SELECT tenant, metric FROM metric_limits FINAL WHERE is_full) AS is_limited
SELECT series FROM metric_series
WHERE is_limited AND last_seen >= (SELECT least(now64(3), max(last_seen)) FROM metric_series WHERE is_limited)
    - INTERVAL 1 HOUR
"""


class SeriesLimits(NamedTuple):
    """The metrics that have reached `max_series`, and the ids of the series that may continue.

    full_metrics: tenant, name, and the services that get no new series; none stands for all.
    inserter: for whom the points of other series are counted, see `Store`.
    """

    full_metrics: list[tuple[str, str, list[str]]]
    known_series: bytes
    inserter: str


type Blocks = list[tuple[str, bytes]]
"""Tables and their blocks in the format `Native`, in the order of their inserts."""


def require_module() -> None:
    """Raise StoreError unless the module of this version of Spanhouse is installed."""
    if problem := find_problem():
        raise StoreError(
            f"the module spanhouse-native {problem}; install it from the same source as Spanhouse, with `make install` "
            "or `pip install ./native` in a checkout, and not by its name from a package index"
        )


@cache
def find_problem() -> str | None:
    try:
        module_version = spanhouse_native.VERSION
    except ImportError as error:
        return "is not installed" if isinstance(error, ModuleNotFoundError) else f"cannot be loaded ({error})"
    # Blocks of another version may not fit the tables.
    if (expected := version("spanhouse")) != module_version:
        return f"has version {module_version} instead of {expected}"
    if getattr(spanhouse_native, "SCHEMA", None) != _SCHEMA:
        return "was built for another schema"
    return None


def read_series_limits(client: Client, inserter: str) -> SeriesLimits:
    full_metrics = [(tenant, metric, names) for tenant, metric, names in client.query(_FULL_METRICS).result_rows]
    known_series = client.raw_query(_KNOWN_SERIES, fmt="RowBinary") if full_metrics else b""
    return SeriesLimits(full_metrics, known_series, inserter)


@cache
def _name_budgets() -> spanhouse_native.NameBudgets:
    return spanhouse_native.NameBudgets()


def convert(
    signal: Signal,
    segment: bytes,
    limits: SeriesLimits | None = None,
    shards: int = 1,
    overrides: SpanOverrides = NO_OVERRIDES,
) -> list[Blocks]:
    """Return the blocks of a WAL segment for each shard. limits: if the signal has them. Raises DataRefused."""
    arguments = (shards, _name_budgets(), *overrides) if signal is TRACES else (*(limits or ()), shards)
    try:
        blocks: list[Blocks] = getattr(spanhouse_native, f"convert_{signal.name}")(segment, *arguments)
    except (ValueError, MemoryError, RuntimeError) as error:
        raise DataRefused(f"cannot convert the {signal.name} to rows: {error}") from error
    if not any(blocks):  # callers delete inserted segments, so this must not look like success
        raise DataRefused(f"the file contains no {signal.name}")
    return blocks

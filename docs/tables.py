"""Write the tables of options and metrics into the documentation: `python -m docs.tables`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import Field, fields
from itertools import groupby
from pathlib import Path
from typing import Any

from spanhouse_access.metrics import AccessMetrics
from spanhouse_alerting.metrics import AlertingMetrics
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_instrumentation.settings import PREFIX, Settings
from spanhouse_monitors.primary.metrics import GroupMetrics
from spanhouse_query.internal_telemetry.metrics import QueryMetrics
from spanhouse_runtime.declared_metric import DeclaredMetric
from spanhouse_server.configuration.options import Option
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.damage_monitor import DamageMetrics
from spanhouse_server.internal_telemetry.process_metrics import ProcessMetrics

from benchmarks.reporting import replace_block

CONFIGURATION = Path(__file__).parent / "reference/configuration.md"
INSTRUMENTATION = Path(__file__).parent / "reference/instrumentation.md"
METRICS = Path(__file__).parent / "reference/own-metrics.md"

# An error message explains the whole syntax of an option. The page explains these parts once, above its tables.
_COMMON_SYNTAX = (
    "the path of ",
    " that this user can read",
    " that exists or can be created",
    "; ~ is the home directory, variables such as ${HOME} are not replaced",
    " that is not empty",
    "; variables such as ${HOME} are not replaced",
    ", such as 127.0.0.1:4318 or [::1]:4318; 0.0.0.0 is every interface, port 0 any free port",
    " with at most 107 bytes of path",
    ", such as 64MiB, 1.5GB or 1048576 (bytes)",
    " with its unit, such as 500ms, 1.5s or 1m30s",
    " with its unit, such as 36h, 30d or 2w",
    " (or yes, no, on, off, 1, 0)",
    "a size from ",
    "a time from ",
    "a whole number from ",
)


def _declared(metrics: type) -> list[DeclaredMetric]:
    return [value for value in vars(metrics).values() if isinstance(value, DeclaredMetric)]


COLLECTOR_METRICS, QUERY_METRICS, ACCESS_METRICS, ALERTING_METRICS, GROUP_METRICS, PROCESS_METRICS = map(
    _declared, (CollectorMetrics, QueryMetrics, AccessMetrics, AlertingMetrics, GroupMetrics, ProcessMetrics)
)
DAMAGE_METRICS = _declared(DamageMetrics)


def options() -> str:
    """Return a section with a table for each group of options."""
    head = ("option", "flag, variable", "default", "meaning", "allowed")
    groups = groupby(OPTIONS.values(), lambda option: option.group)
    return "\n".join(f"## {group}\n\n{_table(head, map(_option_cells, members))}" for group, members in groups)


def instrumentation_options() -> str:
    """Return a table of the variables that configure instrumented Python programs."""
    return _table(("variable", "default", "meaning", "allowed"), map(_variable_cells, fields(Settings)))


def metrics() -> str:
    """Return a section with a table for each kind of process."""
    head = ("metric", "type", "labels", "meaning")
    sections = (
        ("Collector", "`spanhouse up` and `spanhouse collector` have these metrics.", COLLECTOR_METRICS),
        ("Query service", "`spanhouse up` and `spanhouse query` have these metrics.", QUERY_METRICS),
        ("Access", "`spanhouse up`, `spanhouse query` and `spanhouse collector` have these metrics.", ACCESS_METRICS),
        ("Damage", "The same processes have these metrics.", DAMAGE_METRICS),
        ("Alerting", "`spanhouse up` and `spanhouse query` have these metrics if `alerting` is on.", ALERTING_METRICS),
        ("Group", "`spanhouse up` with `members` and `spanhouse witness` have these metrics.", GROUP_METRICS),
        ("Process", "All processes have these metrics.", PROCESS_METRICS),
    )
    return "\n".join(
        f"## {title}\n\n{scope}\n\n{_table(head, map(_metric_cells, members))}" for title, scope, members in sections
    )


def _option_cells(option: Option) -> list[str]:
    flag = f"`{option.flag}`" if option.has_flag else "no flag"
    if option.is_switch:
        flag += f", `{option.flag_for('false')}`"
    default = f"`{option.default}`" if option.default else "none"
    allowed = option.type.syntax
    for phrase in _COMMON_SYNTAX:
        allowed = allowed.replace(phrase, "")
    return [f"`{option.name}`", f"{flag}<br>`{option.env}`", default, option.description, allowed]


def _variable_cells(option: Field[Any]) -> list[str]:
    # Without the temporary directory and the user id of whoever creates the table.
    default = re.sub(r".*/spanhouse-spool-\d+", "$TMPDIR/spanhouse-spool-$UID", option.metadata["default"])
    cells = [f"`{PREFIX}{option.name.upper()}`", f"`{default}`" if default else "none"]
    return [*cells, option.metadata["description"], option.metadata["type"].allowed]


def _metric_cells(metric: DeclaredMetric) -> list[str]:
    labels = ", ".join(f"`{label}`" for label in metric.labels)
    return [f"`{metric.name}`", metric.kind, labels, metric.meaning]


def _table(head: Sequence[str], rows: Iterable[Iterable[str]]) -> str:
    lines = [head, ["---"] * len(head), *([cell.replace("|", "\\|") for cell in row] for row in rows)]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


if __name__ == "__main__":
    replace_block(CONFIGURATION, "options", options())
    replace_block(INSTRUMENTATION, "options", instrumentation_options())
    replace_block(METRICS, "metrics", metrics())

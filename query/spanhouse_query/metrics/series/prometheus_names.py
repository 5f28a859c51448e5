"""Translation of OpenTelemetry's metric and attribute names to names in Prometheus.

The names follow OpenTelemetry's specification "Prometheus and OpenMetrics Compatibility", as Prometheus' OTLP receiver
does by default (translation strategy UnderscoreEscapingWithSuffixes).
"""

import re

from spanhouse_storage.semantics.metric_units import UNTRANSLATED

from spanhouse_query.metrics.series.metric import Metric

_UNITS = {
    "d": "days",
    "h": "hours",
    "min": "minutes",
    "s": "seconds",
    "ms": "milliseconds",
    "us": "microseconds",
    "ns": "nanoseconds",
    "By": "bytes",
    "KiBy": "kibibytes",
    "MiBy": "mebibytes",
    "GiBy": "gibibytes",
    "TiBy": "tebibytes",
    "kBy": "kilobytes",
    "KBy": "kilobytes",
    "MBy": "megabytes",
    "GBy": "gigabytes",
    "TBy": "terabytes",
    "m": "meters",
    "V": "volts",
    "A": "amperes",
    "J": "joules",
    "W": "watts",
    "g": "grams",
    "Cel": "celsius",
    "Hz": "hertz",
    "1": "",
    "%": "percent",
}
_PER_UNITS = {"s": "second", "m": "minute", "h": "hour", "d": "day", "w": "week", "mo": "month", "y": "year"}
_INVALID_IN_METRIC = re.compile(r"[^a-zA-Z0-9:]+")
_INVALID_IN_LABEL = re.compile(r"[^a-zA-Z0-9_]")
_ESCAPED_NAME = re.compile(r"U__((?:[a-zA-Z0-9:]|__|_[0-9a-fA-F]{1,6}_)*)")
_ESCAPE = re.compile(r"_([0-9a-fA-F]*)_")


def prometheus_name(metric: Metric) -> str:
    """Return the Prometheus name of an OpenTelemetry metric.

    The name includes the unit, `_ratio` and `_total`, but no suffixes such as `_bucket`.
    """
    if metric.unit in UNTRANSLATED:
        return metric.name
    words = [word for word in _INVALID_IN_METRIC.split(metric.name) if word]
    words += [word for word in _unit_words(metric.unit) if word not in words]
    if metric.type == "sum" and metric.monotonic:
        words = _move_to_end(words, "total")
    if metric.type == "gauge" and metric.unit == "1":
        words = _move_to_end(words, "ratio")
    name = "_".join(words)
    return f"_{name}" if name[:1].isdigit() else name


def label_name(attribute: str) -> str:
    """Return the Prometheus label name for an OpenTelemetry attribute."""
    name = _INVALID_IN_LABEL.sub("_", attribute)
    if name[:1].isdigit():
        return f"key_{name}"
    return f"key{name}" if name.startswith("_") and not name.startswith("__") else name


def unescape_name(name: str) -> str:
    """Decode a metric or label name in Prometheus' value encoding, such as `U__http_2e_route` for `http.route`.

    Grafana escapes names that contain other characters than letters, digits and underscores.
    """
    escaped = _ESCAPED_NAME.fullmatch(name)
    if escaped is None:
        return name
    try:
        decoded = _ESCAPE.sub(lambda escape: chr(int(escape[1], 16)) if escape[1] else "_", escaped[1])
        decoded.encode()
    except ValueError:  # beyond Unicode, or a surrogate
        return name
    return decoded


def _move_to_end(words: list[str], last: str) -> list[str]:
    return [*(word for word in words if word != last), last]


def _unit_words(unit: str) -> list[str]:
    """Return the words for a unit in Prometheus' metric names, such as meters and per_second for `m/s`.

    Annotations in braces have no words.
    """
    amount, slash, per = (part.strip() for part in unit.partition("/"))
    words = [] if _is_annotation(amount) else [_UNITS.get(amount, _replace_invalid(amount))]
    if slash and per and not _is_annotation(per):
        words.append(f"per_{_PER_UNITS.get(per, _replace_invalid(per))}")
    return [word for word in words if word not in ("", "per_")]


def _is_annotation(unit: str) -> bool:
    return "{" in unit or "}" in unit


def _replace_invalid(unit: str) -> str:
    return _INVALID_IN_METRIC.sub("_", unit).strip("_")

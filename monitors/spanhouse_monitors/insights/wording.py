"""Figures in the texts of entries."""

from spanhouse_runtime.units import humanize_measure

from spanhouse_monitors.insights.answers import Unit


def format_amount(value: float, unit: Unit) -> str:
    """Return a value with three digits and its unit."""
    value = float(f"{value:.3g}")
    if unit != "By":
        return humanize_measure(value, unit)
    for name, size in (("TB", 1e12), ("GB", 1e9), ("MB", 1e6)):
        if value >= size:
            return f"{value / size:g} {name}"
    return f"{value / 1000:g} kB"


def format_hours(hours: float) -> str:
    if hours < 1.5:
        return "an hour"
    if hours < 48:
        return f"{hours:.0f} hours"
    return f"{hours / 24:.0f} days"

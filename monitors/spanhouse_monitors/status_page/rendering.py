"""The HTML of the status page, which has no scripts and loads nothing, and the SVG of badges."""

import math
import unicodedata
from collections.abc import Sequence
from datetime import UTC, datetime
from html import escape
from typing import NamedTuple

from spanhouse_runtime.units import DAY_MS

DAYS = 30

# The worst first. White text is readable on each colour.
_COLOURS = {
    "down": "#c62828",
    "partial": "#9a6700",
    "maintenance": "#0b5cad",
    "unknown": "#66707a",
    "up": "#1a7f37",
    "paused": "#66707a",
}
_HEADLINES = {
    "down": "Some systems are down",
    "partial": "Some systems are partly unreachable",
    "maintenance": "Planned maintenance is in progress",
    "unknown": "The state of some systems is unknown",
    "up": "All systems are up",
    "paused": "Monitoring is paused",
}
_PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Status: {headline}</title>
<style>
  :root {{ color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; }}
  main {{ margin: 2rem auto; max-width: 46rem; padding: 0 1rem; }}
  h1 {{ border-radius: 8px; color: #fff; font-size: 1.3rem; padding: 1rem 1.25rem; }}
  h2 {{ flex: 1; font-size: 1rem; margin: 0; overflow-wrap: anywhere; }}
  ul {{ list-style: none; padding: 0; }}
  li {{ align-items: baseline; display: flex; flex-wrap: wrap; gap: .5rem 1rem; margin: 1.75rem 0; }}
  strong {{ border-radius: 1rem; color: #fff; font-size: .85rem; padding: .1rem .7rem; }}
  .days {{ display: flex; gap: 3px; height: 2rem; width: 100%; }}
  .days span {{ background: #8884; border-radius: 2px; flex: 1; }}
  {colours}
</style>
<main>
<h1 class="{state}">{headline}</h1>
<ul>{rows}</ul>
<p>Each bar is one of the last {days} days. Planned maintenance does not count against uptime. Updated {time}.</p>
</main>
</html>
"""
_ROW = """
<li><h2><bdi>{name}</bdi></h2> <span>{uptime}</span> <strong class="{state}">{state}</strong>
<div class="days" role="img" aria-label="Days with downtime: {bad_days}">{bars}</div></li>"""
_BADGE = """<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="20" role="img">
<title>{name}: {value}</title>
<clipPath id="corners"><rect width="{width}" height="20" rx="3"/></clipPath>
<g clip-path="url(#corners)">
<rect width="{width}" height="20" fill="{colour}"/><rect width="{left}" height="20" fill="#444"/>
</g>
<g fill="#fff" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11" text-anchor="middle">
<text x="{name_x}" y="14">{name}</text><text x="{value_x}" y="14">{value}</text>
</g>
</svg>
"""


class PublicCheck(NamedTuple):
    """All that everybody may know of a check. days: the uptime of each day in UTC, ending with today."""

    name: str
    state: str
    uptime: float | None
    days: Sequence[float | None]


def render_page(checks: Sequence[PublicCheck], now: int) -> str:
    worst = min((check.state for check in checks), key=list(_COLOURS).index)
    dates = [f"{_to_datetime(now - age * DAY_MS):%Y-%m-%d}" for age in reversed(range(DAYS))]
    return _PAGE.format(
        headline=_HEADLINES[worst],
        state=worst,
        colours=" ".join(f".{state}, .days .{state} {{ background: {colour}; }}" for state, colour in _COLOURS.items()),
        rows="".join(_render_row(check, dates) for check in checks),
        days=DAYS,
        time=f"{_to_datetime(now):%Y-%m-%d %H:%M} UTC",
    )


def render_badge(check: PublicCheck, *, shows_uptime: bool) -> str:
    value = _format_uptime(check.uptime) if shows_uptime else check.state
    colour = _COLOURS[(_grade(check.uptime) or "unknown") if shows_uptime else check.state]
    left, right = _text_width(check.name), _text_width(value)
    positions = {"width": left + right, "left": left, "name_x": left / 2, "value_x": left + right / 2}
    return _BADGE.format(name=escape(check.name), value=value, colour=colour, **positions)


def _render_row(check: PublicCheck, dates: Sequence[str]) -> str:
    bars = (
        f'<span class="{_grade(uptime)}" title="{date}: {_format_uptime(uptime)}"></span>'
        for date, uptime in zip(dates, check.days, strict=True)
    )
    return _ROW.format(
        name=escape(check.name),
        state=check.state,
        uptime="" if check.uptime is None else f"{_format_uptime(check.uptime)} uptime",
        bad_days=sum(uptime is not None and uptime < 1 for uptime in check.days),
        bars="".join(bars),
    )


def _grade(uptime: float | None) -> str:
    """Return the state whose colour an uptime has."""
    if uptime is None:
        return ""
    return "up" if uptime >= 0.999 else "partial" if uptime >= 0.99 else "down"


def _format_uptime(uptime: float | None) -> str:
    """Round down, so that only a check without downtime has 100%."""
    return "no data" if uptime is None else f"{math.floor(uptime * 10_000 + 1e-6) / 100:g}%"


def _text_width(text: str) -> int:
    """Estimate the pixels of a text with its margins."""
    wide = sum(unicodedata.east_asian_width(letter) in "WF" or letter in "mwMW%" for letter in text)
    return 12 + 7 * len(text) + 4 * wide + sum(map(str.isupper, text))


def _to_datetime(time: int) -> datetime:
    return datetime.fromtimestamp(time // 1000, UTC)

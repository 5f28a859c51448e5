"""Problems of checks and hosts, which become alerts."""

from __future__ import annotations

from dataclasses import dataclass

from spanhouse_alerting.alert import Labels


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """A problem that exists now.

    labels: those of its alert, with `alertname` and `severity`. since: unix milliseconds. It is derived from the times
    of stored points, so that all members that have these points report the same alert.
    path: of the page that shows the problem, such as `/checks?check=shop`.
    """

    labels: Labels
    annotations: Labels
    since: int
    path: str = ""

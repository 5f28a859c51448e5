"""Measure which outages the built-in rules for services miss, and which false alerts they raise.

    python -m benchmarks.detection cases week --data-dir build/detection

cases       replays model-labelled outages and harmless changes. The hour around them is sent as OTLP.
later       replays ten cases that were written after the rules.
unseen      replays cases from public incident reports, each with its own tenant, history, weekday and hour.
first-try   replays more such cases, to which the rules were not adjusted.
week        replays a healthy week after three of history, with office hours, holidays, batches, previews and bots.
            Alerts for missing telemetry and for entry services that vanish are expected, and counted separately.
recordings  replays the looped baselines of recorded programs, after an hour of history.
live        runs a few cases in real time, with default settings and a webhook. It takes 13 minutes.
check       compares the rollups that `cases` and `week` write with those of real ingestion.

A replay sees all spans however late they arrived, and its times are those of alerts, not of notifications. Only `live`
measures late spans, notifications and real incidents.

`--without all` repeats each replay with one excuse turned off at a time, and lists the cases whose results change.
It leaves out the rules for jobs and quiet routes.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from spanhouse_detection.excuse.excuses import EXCUSES

from benchmarks.detection.cases import HARMLESS, LATER, LIVE, OUTAGES
from benchmarks.detection.dataset import ORIGIN_IN_DAY, Target, fill, past_origin, split_into_days
from benchmarks.detection.events import HISTORY
from benchmarks.detection.fidelity import MORE_CASES, check_rollups
from benchmarks.detection.first_try import FIRST_TRY
from benchmarks.detection.live import run_live
from benchmarks.detection.model import DAY, HOUR, WEEK, Case
from benchmarks.detection.recordings import find_baselines, send_loop
from benchmarks.detection.replay import replay
from benchmarks.detection.rollups import Placement
from benchmarks.detection.scoring import (
    Alert,
    Score,
    case_names,
    describe,
    describe_difference,
    find_situation,
    score,
    summarize,
)
from benchmarks.detection.unseen import UNSEEN
from benchmarks.detection.week import healthy_systems

_PARTS = ("cases", "later", "unseen", "first-try", "week", "recordings", "live", "check")
_EXCUSES = tuple(excuse.name for excuse in EXCUSES)
_BEFORE = range(-HOUR, 0)
# The longest outages last four hours. They are replayed in one piece, in which the rules keep their state.
_AFTER = range(5 * HOUR)
_SPAN_WINDOW = range(-15, 45)
_UNSEEN_SPAN_WINDOW = range(-HOUR, 90)
# The rules read rollups by minute for about an hour before the first instant, and otherwise those by hour.
_MINUTES_FROM = -4 * HOUR
_WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_RECORDED = range(-HOUR, 30)
_Results = dict[str, list[Score]]
"""By the excuse that was turned off, see `Target.vary`."""


def _measure_cases(target: Target, cases: Sequence[Case], weekday: str | None) -> _Results:
    periods = [range(-max(case.history for case in (*OUTAGES, *HARMLESS)), _AFTER.stop)]
    minute_of_week = _WEEKDAYS.index(weekday) * DAY + ORIGIN_IN_DAY if weekday else None

    def store(directory: Path, now: int) -> None:
        origin = past_origin(now, _AFTER.stop, minute_of_week)
        fill(target, directory, [Placement(case, origin) for case in cases], periods, _SPAN_WINDOW)

    with target.serve((cases, weekday), store) as (server, filled_at):
        origin = past_origin(filled_at, _AFTER.stop, minute_of_week)
        return target.vary(
            server, lambda: _score(cases, replay(server, origin, _BEFORE) + replay(server, origin, _AFTER))
        )


def _measure_unseen(target: Target, cases: Sequence[Case]) -> _Results:
    """Give each case a tenant, so that all of its spans can stop, and its own time in the week."""
    end = max(_UNSEEN_SPAN_WINDOW.stop, *(case.watched for case in cases))
    periods = [*split_into_days(-max(case.history for case in cases), -DAY), range(-DAY, end)]

    def place(case: Case, now: int) -> Placement:
        origin = past_origin(now, end, case.minute_of_week - round(case.zone * HOUR))
        return Placement(case, origin, case.name, _MINUTES_FROM)

    def store(directory: Path, now: int) -> None:
        fill(target, directory, [place(case, now) for case in cases], periods, _UNSEEN_SPAN_WINDOW)

    with target.serve(cases, store) as (server, filled_at):

        def measure(case: Case) -> Score:
            origin = place(case, filled_at).origin
            return score(case, replay(server, origin, range(-HOUR, case.watched), tenant=case.name))

        return target.vary(server, lambda: list(map(measure, cases)))


def _measure_week(target: Target, cases: Sequence[Case], days: range, piece: int) -> _Results:
    """Replay some days. The whole week is stored, so that all choices of days share their data."""

    def store(directory: Path, now: int) -> None:
        placements = [Placement(case, past_origin(now, WEEK, 0), minutes_from=_MINUTES_FROM) for case in cases]
        fill(target, directory, placements, split_into_days(-HISTORY, WEEK))

    with target.serve([replace(case, situations=()) for case in cases], store) as (server, filled_at):
        origin, minutes = past_origin(filled_at, WEEK, 0), range(days.start * DAY, days.stop * DAY)
        return target.vary(server, lambda: _score(cases, replay(server, origin, minutes, piece=piece)))


def _measure_recordings(target: Target, directories: Sequence[Path], pattern: str) -> _Results:
    """Give each system a tenant, because their services have the same names."""
    systems = {
        name: files for path in directories for name, files in find_baselines(path).items() if re.search(pattern, name)
    }

    def store(directory: Path, now: int) -> None:
        origin = past_origin(now, _RECORDED.stop)
        with target.run(directory, "--no-alerting") as server:
            for name, baselines in systems.items():
                send_loop(server, name, baselines, origin + _RECORDED.start * 60, origin + _RECORDED.stop * 60)
            server.wait_until_stored()
        target.settle(directory)

    with target.serve(systems, store) as (server, filled_at):
        origin = past_origin(filled_at, _RECORDED.stop)

        def measure(name: str) -> Score:
            return score(Case(name, ()), replay(server, origin, range(_RECORDED.stop), tenant=name))

        return target.vary(server, lambda: list(map(measure, systems)))


def _score(cases: Sequence[Case], alerts: Sequence[Alert]) -> list[Score]:
    alerts_by_case: dict[str, list[Alert]] = {case.name: [] for case in cases}
    for alert in alerts:
        names = case_names(alert.labels) & alerts_by_case.keys()
        if not names:
            raise SystemExit(f"an alert names no service of any case: {alert}")
        alerts_by_case[min(names)].append(alert)
    return [score(case, alerts_by_case[case.name]) for case in cases]


def _report(variants: _Results, *, shows_alerts: bool) -> None:
    results = variants.pop("")
    for result in results:
        print(describe(result))
        for alert in (*result.alerts, *result.false_alerts, *result.expected_alerts) if shows_alerts else ():
            situation = find_situation(result.case, alert)
            label = f" [{situation.name}]" if situation else ""
            print(f"{alert.fired:14.1f} to {alert.ended:.1f}  {alert.name}{label}: {alert.summary}")
    print("", *summarize(results), sep="\n")
    for name, others in variants.items():
        print(f"\n## without {name}", *describe_difference(results, others), sep="\n")


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help="default: cases and week, and recordings if given")
    parser.add_argument("--venv", type=Path, default=Path(sys.prefix), help="of the version under test")
    parser.add_argument("--data-dir", type=Path, help="keep the data here, and reuse it for the same cases and schema")
    parser.add_argument("--only", default="", metavar="PATTERN", help="simulate only the cases whose names match")
    parser.add_argument("--alerts", action="store_true", help="list each alert")
    parser.add_argument("--weekday", choices=_WEEKDAYS, help="of cases and later; default: the latest possible day")
    parser.add_argument("--days", type=int, default=7, help="of the week that are replayed")
    parser.add_argument("--first-day", choices=_WEEKDAYS, default="mon", help="of the week that is replayed")
    parser.add_argument("--services", type=int, default=100, help="of the week, in systems of five")
    parser.add_argument("--piece-hours", type=int, default=12, help="of the week that are replayed at once, at most")
    parser.add_argument("--recordings", type=Path, action="append", default=[], metavar="DIRECTORY")
    parser.add_argument("--without", action="append", default=[], choices=("all", *_EXCUSES), help="turn off an excuse")
    options = parser.parse_args()
    options.without = _EXCUSES if "all" in options.without else options.without
    options.parts = options.parts or ["cases", "week", *(["recordings"] if options.recordings else [])]
    if not set(options.parts) <= set(_PARTS):
        parser.error(f"the parts are {', '.join(_PARTS)}")
    if ("recordings" in options.parts) != bool(options.recordings):
        parser.error("the part recordings and --recordings need each other")
    if not (options.venv / "bin/python").exists():
        parser.error(f"{options.venv} is not a venv: it has no bin/python")
    if min(options.days, options.services, options.piece_hours) < 1:
        parser.error("--days, --services and --piece-hours must be at least 1")
    return options


def main() -> None:
    options = _parse_options()
    target = Target(str(options.venv.absolute() / "bin/python"), options.data_dir, options.without)

    def select(cases: Sequence[Case]) -> list[Case]:
        if selected := [case for case in cases if re.search(options.only, case.name)]:
            return selected
        raise SystemExit(f"no case matches {options.only!r}")

    for part in options.parts:
        print(f"# {part}", flush=True)
        if part in ("cases", "later"):
            cases = select(LATER if part == "later" else (*OUTAGES, *HARMLESS))
            _report(_measure_cases(target, cases, options.weekday), shows_alerts=options.alerts)
        elif part in ("unseen", "first-try"):
            cases = select(UNSEEN if part == "unseen" else FIRST_TRY)
            _report(_measure_unseen(target, cases), shows_alerts=options.alerts)
        elif part == "week":
            systems, first = select(healthy_systems(options.services)), _WEEKDAYS.index(options.first_day)
            days = range(len(_WEEKDAYS))[first : first + options.days]
            _report(_measure_week(target, systems, days, options.piece_hours * HOUR), shows_alerts=options.alerts)
        elif part == "recordings":
            _report(_measure_recordings(target, options.recordings, options.only), shows_alerts=options.alerts)
        elif part == "live":
            run_live(target.python, select(LIVE))
        elif not check_rollups(target, select((*OUTAGES, *HARMLESS, *MORE_CASES))):
            raise SystemExit("the written rollups differ from those of ingestion")


if __name__ == "__main__":
    main()

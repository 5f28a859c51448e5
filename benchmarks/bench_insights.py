"""Score the unusual periods of Insights on the Numenta Anomaly Benchmark (NAB), beside its published results.

    git clone https://github.com/numenta/NAB /tmp/NAB
    python -m benchmarks.bench_insights /tmp/NAB

Each series is averaged by the hour, as in Insights. Once an hour, the detector gets the hours that have ended. A new
unusual period counts at the first row after that, not at its beginning. Every fourth file is for development.

The data and its labels are from Ahmad, Lavin, Purdy and Agha (2017), "Unsupervised real-time anomaly detection for
streaming data", Neurocomputing, https://doi.org/10.1016/j.neucom.2017.04.070.
"""

from __future__ import annotations

import argparse
import csv
import json
import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from spanhouse_alerting.analysis.growth import HISTORY_HOURS
from spanhouse_alerting.analysis.history import History
from spanhouse_alerting.analysis.unusual import find_unusual
from spanhouse_query.interface.series import Floats, Integers
from spanhouse_runtime.units import DAY_MS, HOUR_MS

from benchmarks.reporting import Cell, log_progress, markdown_table

_LABELS = "labels/combined_windows.json"
_FALSE_ALARM_COST = 0.11


@dataclass(frozen=True)
class Score:
    """The result for one file. points: by NAB's standard profile, from -1 to 1 for each window."""

    points: float
    detected: int
    false_alarms: int


def replay(times: Integers, values: Floats) -> list[int]:
    """Return the rows at whose time a new unusual period is listed."""
    start = int(times.min()) // HOUR_MS * HOUR_MS
    steps = (times - start) // HOUR_MS
    with np.errstate(invalid="ignore"):
        means = np.bincount(steps, values) / np.bincount(steps)
    alarms = []
    listed_until = -1
    _, first_rows = np.unique(steps, return_index=True)
    for row in first_rows.tolist():
        first = max(0, steps[row] - HISTORY_HOURS)
        band = find_unusual(History(means[first : steps[row]], start + first * HOUR_MS, HOUR_MS))
        if band and band.periods and band.periods[-1].end > times[row] - DAY_MS:
            if band.periods[-1].start > listed_until:
                alarms.append(row)
            listed_until = max(listed_until, band.periods[-1].end)
    return alarms


def score(alarms: Sequence[int], windows: Sequence[range], rows: int) -> Score:
    """Reward the first alarm of a window by how early it is. A false alarm costs less just after a window."""
    probation = min(int(0.15 * rows), 750)
    rewards = {window: -1.0 for window in windows if window.stop > probation}
    costs = []
    for row in alarms:
        if row < probation:
            continue
        window = next((window for window in reversed(windows) if window.start <= row), None)
        if window is None:
            costs.append(1.0)
        elif row in window:
            rewards[window] = max(rewards[window], _sigmoid((window.stop - row) / len(window)) / _sigmoid(1))
        else:
            costs.append(_sigmoid((row - window[-1]) / (len(window) - 1)))
    points = sum(rewards.values()) - _FALSE_ALARM_COST * sum(costs)
    return Score(points, sum(reward > 0 for reward in rewards.values()), len(costs))


def _sigmoid(distance: float) -> float:
    return math.tanh(2.5 * distance)


def _read_csv(path: Path) -> list[dict[str, str]]:
    return list(csv.DictReader(path.read_text("utf-8").splitlines()))


def _published(checkout: Path, detector: str) -> dict[str, dict[str, str]]:
    return {row["File"]: row for row in _read_csv(checkout / f"results/{detector}/{detector}_standard_scores.csv")}


def _score_file(checkout: Path, name: str, labels: Sequence[Sequence[str]]) -> tuple[Score, Score]:
    """Return the scores of Insights and of Numenta's detections. The latter must equal the published score."""
    rows = _read_csv(checkout / "data" / name)
    times = np.array([row["timestamp"] for row in rows], "datetime64[ms]").astype(np.int64)
    values = np.array([row["value"] for row in rows], float)
    bounds = np.array(labels, "datetime64[ms]").astype(np.int64)
    windows = [range(np.argmax(times == first), np.argmax(times == last) + 1) for first, last in bounds]

    published = _published(checkout, "numenta")[name]
    outputs = _read_csv(checkout / "results/numenta" / name.replace("/", "/numenta_"))
    is_alarm = np.array([row["anomaly_score"] for row in outputs], float) >= float(published["Threshold"])
    reference = score(np.flatnonzero(is_alarm).tolist(), windows, len(rows))
    if not math.isclose(reference.points, float(published["Score"]), abs_tol=1e-4):
        raise SystemExit(f"{name}: Numenta's detections score {reference.points}, but NAB has {published['Score']}")
    return score(replay(times, values), windows, len(rows)), reference


def _normalize(points: float, windows: int) -> float:
    """Return 0 for a detector without alarms, and 100 for a perfect one."""
    return round(50 * (points / windows + 1), 1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checkout", type=Path, help="directory of NAB")
    parser.add_argument("--development", action="store_true", help="use the development files instead of the others")
    options = parser.parse_args()
    if not (options.checkout / _LABELS).is_file():
        parser.error(f"{options.checkout} is not a checkout of NAB: it has no {_LABELS}")
    labels = json.loads((options.checkout / _LABELS).read_text("utf-8"))
    names = [name for number, name in enumerate(sorted(labels)) if (number % 4 == 0) == options.development]
    windows = sum(len(labels[name]) for name in names)
    results = []
    for name in names:
        results.append(_score_file(options.checkout, name, labels[name]))
        log_progress(f"{name}: {len(labels[name])} windows, {results[-1][0]}")

    table: list[list[Cell]] = []
    for detector, scores in zip(("Insights", "numenta, scored here"), zip(*results, strict=True), strict=True):
        points = sum(file.points for file in scores)
        detected, false_alarms = sum(file.detected for file in scores), sum(file.false_alarms for file in scores)
        table.append([detector, _normalize(points, windows), detected, false_alarms])
    for path in sorted(options.checkout.glob("results/*/*_standard_scores.csv")):
        published = _published(options.checkout, path.parent.name)
        if not published.keys() >= set(names):
            log_progress(f"{path.parent.name} is left out, because it has no results for some files")
            continue
        rows = [published[name] for name in names]
        points = sum(float(row["Score"]) for row in rows)
        table.append([path.parent.name, _normalize(points, windows), None, sum(int(float(row["FP"])) for row in rows)])
    print(f"{len(names)} files with {windows} windows\n")
    print(markdown_table(("detector", "standard score", "windows found", "false alarms"), table))


if __name__ == "__main__":
    main()

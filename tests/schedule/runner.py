"""Runs the selected units through their make targets, and reports what ran."""

import json
import math
import shlex
import subprocess
import time
from collections import Counter
from dataclasses import asdict, dataclass, field
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.schedule.plugin import NOT_STARTED, Stage
from tests.schedule.units import Suite, Unit

# Many tests have ten times as many inputs in a release.
_RELEASE_TIMEOUTS = ("-o", "timeout=1800", "-o", "faulthandler_timeout=1780")


@dataclass
class Plan:
    """The units in their order, each with the reason for which it runs. Times are in seconds since the epoch.

    main_marks: selects the tests of the main suite, except in a release.
    same_on_shards: the test functions that are not repeated on shards.
    is_recording: whether the run is measured. It then fills `seconds` by unit, and `reads_shards` by function.
    """

    reasons: dict[Unit, str]
    is_release: bool = False
    lap: int | None = None
    paths_with_all_cases: list[str] = field(default_factory=list)
    last_starts: dict[Unit, float] = field(default_factory=dict)
    last_end: float = math.inf
    main_marks: str = "slow"
    same_on_shards: set[str] = field(default_factory=set)
    is_recording: bool = False
    seconds: dict[Unit, float] = field(default_factory=dict)
    reads_shards: dict[str, bool] = field(default_factory=dict)


def run_plan(plan, pytest_arguments):
    """Run all stages, also after a failure, and return whether they have passed."""
    outcomes, totals, failed_suites = {}, Counter(), set()
    for suite, group in groupby(plan.reasons, lambda unit: unit.suite):
        units = list(group)
        last_starts = {unit.path: plan.last_starts.get(unit, math.inf) for unit in units}
        if time.time() > max(last_starts.values()):
            outcomes |= dict.fromkeys(units, NOT_STARTED)
            continue

        exit_code, results = _run_stage(plan, suite, last_starts, pytest_arguments)
        if exit_code:
            failed_suites.add(suite)
        for unit in units:
            counts = results["counts"].get(unit.path, {})
            outcomes[unit] = _describe(counts, exit_code)
            totals.update(counts)
            is_complete = counts.keys() == {"passed"} or not (counts or exit_code)
            if is_complete:
                plan.seconds[unit] = results["seconds"].get(unit.path, 0.0)
        plan.reads_shards |= results["reads_shards"]

    print_plan(plan, outcomes)
    late_count = sum(NOT_STARTED in outcome for outcome in outcomes.values())
    if late_count:
        print(f"\n{late_count} of {len(outcomes)} modules have tests that were {NOT_STARTED}. This is no failure.")
    # The name of a failed test does not tell whether it ran on shards.
    for suite in sorted(failed_suites):
        print(f"\n`make {suite}` has failed.")
    has_passed = not failed_suites
    if pytest_arguments and not totals and not late_count:
        print(f"\nNo test ran with {shlex.join(pytest_arguments)}.")
        has_passed = False
    if not has_passed:
        print("\nFAILED: see the output of pytest above.")
    print(f"\n{totals['passed']} passed, {totals['failed']} failed, {totals['skipped']} skipped")
    return has_passed


def print_plan(plan, outcomes):
    for reason, group in groupby(plan.reasons, plan.reasons.get):
        units = list(group)
        print(f"\n== {reason} ({len(units)})")
        for unit in units:
            print(f"{unit}: {outcomes[unit]}" if outcomes else unit)


def _run_stage(plan, suite, last_starts, pytest_arguments):
    """Return the exit code, and what the plug-in has observed."""
    print(f"\n== make {suite}, with {len(last_starts)} selected modules", flush=True)
    with TemporaryDirectory() as directory:
        stage_file, results_file = Path(directory, "stage.json"), Path(directory, "results.json")
        is_on_shards = suite is Suite.SHARDS
        stage = Stage(
            last_starts,
            plan.lap,
            plan.paths_with_all_cases,
            plan.last_end,
            str(results_file),
            omitted_functions=sorted(plan.same_on_shards) if is_on_shards else [],
            observes_shards=is_on_shards and plan.is_recording,
        )
        stage_file.write_text(json.dumps(asdict(stage)))
        results_file.write_text(json.dumps({"counts": {}, "seconds": {}, "reads_shards": {}}))

        timeouts = _RELEASE_TIMEOUTS if plan.is_release else ()
        tier = ("-m", plan.main_marks) if suite is Suite.MAIN and not plan.is_release else ()
        arguments = ["-p", "tests.schedule.plugin", f"--stage={stage_file}", *tier, *timeouts, *pytest_arguments]
        variables = {
            "ARGS": shlex.join(arguments),
            "CI_RELEASE": "1" if plan.is_release else "",
            "PATHS": shlex.join(sorted(last_starts)),
        }
        command = ["make", "--silent", suite, *(f"{name}={value}" for name, value in variables.items())]
        with subprocess.Popen(command) as process:
            try:
                exit_code = process.wait()
            except KeyboardInterrupt:  # pytest has received it too, and needs the directory until it ends
                process.wait()
                raise SystemExit(130) from None
        return exit_code, json.loads(results_file.read_text())


def _describe(counts, exit_code):
    if counts:
        return ", ".join(f"{count} {outcome}" for outcome, count in counts.items())
    return "no result" if exit_code else "no test applies"

"""Select and run the tests of `.ci/run`, `make test-changed`, `make test-release` and `make test-durations`.

Other options go to pytest.
"""

import argparse
import re
import sys
import time
from pathlib import Path

from tests.schedule.changes import CHANGED, select_near
from tests.schedule.durations import Durations
from tests.schedule.history import HistoryError, read_changed_paths, read_commit_time
from tests.schedule.rotation import count_laps, select_due, select_part, select_quick
from tests.schedule.runner import Plan, print_plan, run_plan
from tests.schedule.shard_reads import read_same_on_shards, update_same_on_shards
from tests.schedule.units import Suite, find_slow_units, find_units

# In seconds after the start of CI. The rest of its 35 minutes is for cleanup and the report.
LAST_DUE_START = 26 * 60  # so that the tests of a change get some time on a slow machine too
LAST_START = 30 * 60
LAST_END = 34 * 60 + 30
_NOT_RUN_BEFORE = "slow and not enumerates"


def plan_changed(root, options):
    reasons = select_near(root, find_slow_units(root), read_changed_paths(root, options.since))
    changed_tests = [unit.path for unit, reason in reasons.items() if reason == CHANGED]
    return Plan(reasons, lap=count_laps(read_commit_time(root)), paths_with_all_cases=changed_tests)


def plan_ci(root, options):
    plan = plan_changed(root, options)
    near = plan.reasons
    durations = Durations(root)
    seconds = durations.estimate(find_slow_units(root))
    quick = select_quick({unit: seconds[unit] for unit in seconds if str(unit) in durations.recorded})
    rotating = {unit: seconds[unit] for unit in seconds if unit not in quick}
    due = dict.fromkeys(quick, "quick") | dict.fromkeys(select_due(rotating, read_commit_time(root)), "due by rotation")
    plan.main_marks, plan.same_on_shards = _NOT_RUN_BEFORE, read_same_on_shards(root)
    plan.reasons = due | {unit: reason for unit, reason in near.items() if unit not in due}
    if options.started is not None:
        plan.last_starts = dict.fromkeys(plan.reasons, options.started + LAST_START)
        if near:
            unchanged = [unit for unit in due if near.get(unit) != CHANGED]
            plan.last_starts |= dict.fromkeys(unchanged, options.started + LAST_DUE_START)
        plan.last_end = options.started + LAST_END
    return plan


def plan_release(root, options):
    number, count = options.part
    seconds = Durations(root).estimate(find_units(root))
    reasons = dict.fromkeys(select_part(seconds, number, count), f"part {number} of {count}")
    return Plan(reasons, is_release=True)


def plan_record(root, options):
    """Select the units without a duration, or with --again all, to run them as CI does."""
    recorded = {} if options.again else Durations(root).recorded
    units = [unit for unit in find_slow_units(root) if str(unit) not in recorded and re.search(options.only, str(unit))]
    units.sort(key=lambda unit: list(Suite).index(unit.suite), reverse=True)
    plan = Plan(dict.fromkeys(units, "measured"), lap=0, main_marks=_NOT_RUN_BEFORE, is_recording=True)
    if options.minutes:
        plan.last_starts = dict.fromkeys(units, time.time() + 60 * options.minutes)
    return plan


def save_records(root, plan):
    update_same_on_shards(root, plan.reads_shards)
    Durations(root).update(plan.seconds, find_units(root))
    print(f"\nRecorded the durations of {len(plan.seconds)} modules. Commit the changes in tests/schedule.")


def parse_part(text):
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"{text!r} is not a part such as 2/6, the second of six")
    return int(match[1]), int(match[2])


def main():
    planners = {"ci": plan_ci, "changed": plan_changed, "release": plan_release, "record": plan_record}
    parser = argparse.ArgumentParser(prog="python -m tests.schedule", description=__doc__, allow_abbrev=False)
    parser.add_argument("selection", choices=planners)
    parser.add_argument("--since", help="the commit after which changes count; by default, four hours of commits")
    parser.add_argument("--started", type=float, help="the start of CI in seconds since the epoch, for the deadline")
    parser.add_argument("--part", type=parse_part, default="1/1", help="the part of the release tests, such as 2/6")
    parser.add_argument("--only", default="", help="record the modules that match this pattern, such as `on shards`")
    parser.add_argument("--again", action="store_true", help="also record the modules that have a duration")
    parser.add_argument("--minutes", type=float, help="start no test of a recording after this time")
    parser.add_argument("--list", action="store_true", help="print the selection without running it")
    options, pytest_arguments = parser.parse_known_args()
    if any(argument.startswith(("tests/", "./tests/")) for argument in pytest_arguments):
        parser.error("this command selects the paths itself; to run a path, use: make test ARGS=PATH")

    if options.selection == "record" and pytest_arguments:
        parser.error("options of pytest would change the durations; select modules with --only")

    try:
        plan = planners[options.selection](Path.cwd(), options)
    except HistoryError as error:
        sys.exit(f"cannot find the changed files: {error}")

    if not plan.reasons:
        print("No test is selected.")
    elif options.list:
        print_plan(plan, outcomes={})
    else:
        has_passed = run_plan(plan, pytest_arguments)
        if plan.is_recording:
            save_records(Path.cwd(), plan)
        sys.exit(0 if has_passed else 1)


if __name__ == "__main__":
    main()

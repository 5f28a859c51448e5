"""Run the tests of other projects with and without spanhouse-run, and compare the result of each test.

    make test-suites ARGS="--python /path/to/python3.13 --sources /path/to/checkouts"
    make test-suites ARGS="--python /path/to/python3.13 sqlite3 logging"   # CPython's suites need no checkout

This needs Linux with `unshare` and `ip`, and a Python that includes the package `test`, as those of pyenv do. Put a
checkout or the unpacked sdist of each library into one directory, with the name of its suite and at the release in
requirements.txt.

The command fails if a test differs that the manual does not list, or if the expected spans or log records do not
arrive. Other versions of Python can show further differences. Reports and logs are in build/test-suites/. The results
without tracing are reused until you delete them there.

The suites can reach only loopback. CPython's tests run within a span, so that threads, queues and processes have a
context to carry. Their child processes with `-I` or `-E` are not traced.
"""

import argparse
import os
import shutil
import socket
import sys
from collections import Counter
from pathlib import Path

from tests.instrumentation.environments import ROOT, create_environment
from tests.instrumentation.suites.catalog import SUITES
from tests.instrumentation.suites.results import find_differences, is_listed
from tests.instrumentation.suites.runs import OUTPUT, REQUIREMENTS, run_plain, run_traced

MANUAL = ROOT / "docs/reference/instrumentation-differences.md"


def main():
    options, suites = _parse_arguments()
    if not options.isolated:
        _restart_with_only_loopback(create_environment(REQUIREMENTS, options.python))
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("the network namespace has more interfaces than loopback, so no suite runs")
    totals = Counter()
    for suite in suites:
        plain = run_plain(suite, options.isolated, options.sources)
        print(f"{suite.name}: without tracing {_describe(Counter(plain.values()))}", flush=True)
        if "passed" not in plain.values():
            print("  PROBLEM: no test passed")
            totals["problems"] += 1
        elif not options.plain:
            traced = run_traced(suite, options.isolated, options.sources, finds_jobs=options.find_jobs)
            totals += _compare(suite, plain, *traced)
    print(f"{totals['differences']} of {totals['tests']} tests differ, {totals['problems']} problems; see {OUTPUT}")
    return 1 if totals["problems"] else 0


def _parse_arguments():
    suites_by_name = {suite.name: suite for suite in SUITES}
    parser = argparse.ArgumentParser(
        prog="python -m tests.instrumentation.suites",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("names", nargs="*", metavar="SUITE", help=f"default: {', '.join(suites_by_name)}")
    parser.add_argument("--sources", type=Path, default=ROOT / "build/sources", help="has a checkout of each library")
    parser.add_argument("--python", default=sys.executable, help="a Python that has the package `test`")
    parser.add_argument("--plain", action="store_true", help="only store the results without tracing")
    parser.add_argument("--find-jobs", action="store_true", help="trace with this option of spanhouse-run")
    parser.add_argument("--isolated", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if unknown_names := set(options.names) - set(suites_by_name):
        parser.error(f"unknown suites: {', '.join(sorted(unknown_names))}")
    suites = [suites_by_name[name] for name in options.names or suites_by_name]
    for suite in suites:
        if suite.checkout and not (options.sources / suite.checkout).is_dir():
            parser.error(f"{options.sources / suite.checkout} is missing; see --help")
    if not (shutil.which("unshare") and shutil.which("ip")):
        parser.error("the suites need Linux with `unshare` and `ip`, which keep them on loopback")
    return options, suites


def _restart_with_only_loopback(programs):
    namespace = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    command = [sys.executable, "-m", __package__, *sys.argv[1:], f"--isolated={programs}"]
    os.execv(shutil.which("unshare"), namespace + command)


def _compare(suite, plain, traced, telemetry):
    """Print the differences of a suite, and return the numbers of tests, differences and problems."""
    print(f"  with tracing {_describe(Counter(traced.values()))}; received {_describe(telemetry)}")
    if not traced:
        print("  PROBLEM: the suite ended without a report")
        return Counter(problems=1)
    differences = find_differences(plain, traced)
    totals = Counter(tests=sum(outcome != "skipped" for outcome in plain.values()), differences=len(differences))
    if not telemetry[suite.evidence] and not telemetry["CONSUMER"]:  # with --find-jobs, a test can be a job
        print(f"  PROBLEM: no {suite.evidence} telemetry arrived, so the suite was not traced")
        totals["problems"] += 1
    for test, (plain_outcome, traced_outcome) in differences.items():
        label = "listed"
        if not is_listed(MANUAL.read_text(), suite.name, test):
            label = "PROBLEM"
            totals["problems"] += 1
        print(f"  {label}: {test}: {plain_outcome} -> {traced_outcome}", flush=True)
    return totals


def _describe(counts):
    return ", ".join(f"{count} {name}" for name, count in counts.most_common()) or "nothing"


if __name__ == "__main__":
    sys.exit(main())

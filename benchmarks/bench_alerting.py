"""Measure the evaluation of rules `sum by (job) (rate(METRIC[5m])) > x`, and print the result as JSON.

The rules are in groups of 100 with an interval of 30 seconds, and read counters with 20 series each. One rule in a
hundred fires. CPU times include the embedded engine.

By default, this measures single rounds, and the replay of one rule over a week. With `--minutes`, it compares
`spanhouse up` with a second one that gets the same samples but lacks the rules. It fails if a goal is not met.

    python -m benchmarks.bench_alerting --rules 10000 --metrics 500
    python -m benchmarks.bench_alerting --minutes 60
"""

from __future__ import annotations

import argparse
import json

from benchmarks.alerting.live import measure_live
from benchmarks.alerting.rounds import measure_rounds
from benchmarks.reporting import environment


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rules", type=int, default=10_000)
    parser.add_argument("--metrics", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=5, help="rounds after the first, which also parses the rules")
    parser.add_argument("--days", type=int, default=7, help="length of the replay")
    parser.add_argument("--minutes", type=int, help="run `spanhouse up` for this time after its first round")
    options = parser.parse_args()
    if options.minutes is None:
        result = measure_rounds(options.rules, options.metrics, options.rounds, options.days)
    elif options.minutes > 0:
        result = measure_live(options.rules, options.metrics, options.minutes)
    else:
        parser.error("--minutes must be at least 1")
    print(json.dumps({**environment(), "rules": options.rules, "metrics": options.metrics, **result}, indent=2))
    if unmet := [name for name, goal in result["goals"].items() if not goal["is_met"]]:
        raise SystemExit(f"goals that are not met: {', '.join(unmet)}")


if __name__ == "__main__":
    main()

"""Compare the CPU time of this checkout with that of another commit, in alternating runs of `spanhouse up`.

Both versions get the same requests, and each has its native module. The result is the median of the ratios, which
depends little on the machine. Exit status 1: the versions returned different answers.

    python -m benchmarks.comparison                                   # against commit bbcd95a5
    python -m benchmarks.comparison --commit 080b59c0 --only logs
    python -m benchmarks.comparison --commit HEAD~1 --only queries
    python -m benchmarks.comparison --venv DIRECTORY --only steady    # against an installation
    python -m benchmarks.comparison --work-dir DIRECTORY              # reuses the build and the data of an earlier run
"""

from __future__ import annotations

import argparse
from pathlib import Path

from benchmarks.comparison.idle import compare_idle
from benchmarks.comparison.ingest import compare_ingest
from benchmarks.comparison.logs import compare_log_searches, compare_rare_substring
from benchmarks.comparison.promql import compare_promql
from benchmarks.comparison.queries import compare_empty_searches, compare_live_queries, compare_queries
from benchmarks.comparison.start import compare_start
from benchmarks.comparison.steady import compare_steady_reads
from benchmarks.comparison.team import compare_team
from benchmarks.comparison.versions import prepare_versions, use_installation
from benchmarks.comparison.wide_data import compare_wide_bursts, compare_wide_flow
from benchmarks.processes import data_directory
from benchmarks.reporting import environment, log_progress, markdown_table, write_result
from tests.support.earlier_version import SECOND_COMMIT

_PARTS = {
    "queries": compare_queries,
    "empty": compare_empty_searches,
    "live": compare_live_queries,
    "steady": compare_steady_reads,
    "logs": compare_log_searches,
    "substring": compare_rare_substring,
    "promql": compare_promql,
    "ingest": compare_ingest,
    "bursts": compare_wide_bursts,
    "flow": compare_wide_flow,
    "idle": compare_idle,
    "team": compare_team,
    "start": compare_start,
}
_DEFAULT_PARTS = [
    part for part in _PARTS if part not in ("logs", "substring", "steady", "team", "bursts", "flow")
]  # the default commit has no logs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commit", default=SECOND_COMMIT[:8], help="the other version")
    parser.add_argument("--venv", type=Path, help="the other version as an installation, instead of --commit")
    parser.add_argument("--only", nargs="+", choices=_PARTS, default=_DEFAULT_PARTS, help="the parts to run")
    parser.add_argument("--work-dir", type=Path, help="keep the other version and the data in this directory")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    options = parser.parse_args()
    other_version, rows = str(options.venv or options.commit), []
    with data_directory(options.work_dir) as directory:
        if options.venv:
            versions = use_installation(options.venv.absolute(), directory.absolute())
        else:
            versions = prepare_versions(options.commit, directory.absolute())
        for part in options.only:
            for comparison in _PARTS[part](versions):
                rows.append(comparison.summarize())
                log_progress(f"{comparison.name}: {rows[-1]['ratio']}")
    header = ("", "unit", other_version, "this checkout", "ratio", "quartiles of the ratio")
    print(markdown_table(header, [list(row.values()) for row in rows]))
    if options.save:
        write_result(options.save, {**environment(), "commit": other_version, "rows": rows})


if __name__ == "__main__":
    main()

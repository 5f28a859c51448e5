"""The command `spanhouse`, which logs the statements of its engine, and checks for work five times a second."""

import sys

from spanhouse_cli.main import main
from spanhouse_collector.background_job import BackgroundJob
from spanhouse_runtime.periodic import Job
from spanhouse_storage.engine.write_counts import WRITE_COUNTS

PREFIX = "statement: "
INTERVAL = 0.2


def _instrument():
    record, initialize, repeat = WRITE_COUNTS.record, BackgroundJob.__init__, Job.repeat

    def log(sql):
        record(sql)
        sys.stderr.write(f"{PREFIX}{sql[:1000]!r}\n")

    def initialize_fast(job, task, _interval, *arguments, **options):
        initialize(job, task, INTERVAL, *arguments, **options)

    def repeat_fast(job, seconds, *, delay=0):
        return repeat(job, seconds, delay=delay) if seconds > 60 else repeat(job, INTERVAL)

    WRITE_COUNTS.record, BackgroundJob.__init__, Job.repeat = log, initialize_fast, repeat_fast


if __name__ == "__main__":
    _instrument()
    main()

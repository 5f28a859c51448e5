"""Run the `spanhouse` command of any release, and keep its WAL segments as if a crash had interrupted their inserts.

The tenant of a segment says how much of it is stored. The segments are copied to the directory in the environment
variable KEPT_SEGMENTS.
"""

import os
import shutil
from pathlib import Path

from spanhouse_cli.main import main
from spanhouse_storage import Store

# The first tenant must send first, because whole tables are emptied for it.
TENANTS = PARTLY_STORED, FULLY_STORED, NOT_STORED = ("partly-stored", "fully-stored", "not-stored")
UNREACHED_TABLES = {
    "traces": ("red_1m", "red_1h", "red_1d", "call_halves", "arrivals"),
    "metrics": ("metric_histograms", "metric_exponential_histograms"),
    "logs": ("log_counts_1m", "log_words", "log_arrivals"),
}


def interrupt(insert_segment, kept_segments):
    def insert_and_keep(store, path, *arguments, **options):
        content, signal = path.read_bytes(), path.parent.name
        if NOT_STORED.encode() not in content:
            insert_segment(store, path, *arguments, **options)
        if PARTLY_STORED.encode() in content:
            for table in UNREACHED_TABLES[signal]:
                store.command(f"TRUNCATE TABLE IF EXISTS {table}")  # the table also forgets the token
        (kept_segments / signal).mkdir(parents=True, exist_ok=True)
        shutil.copy(path, kept_segments / signal)

    return insert_and_keep


if __name__ == "__main__":
    Store.insert_segment = interrupt(Store.insert_segment, Path(os.environ["KEPT_SEGMENTS"]))
    main()

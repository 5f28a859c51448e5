"""Run the `spanhouse` command with a store that fails at random.

One insert in twenty fails before its rows are stored, and one in twenty afterwards; a segment has several inserts. The
file in the environment variable FAILURES gets a character for each failure: BEFORE or AFTER.
"""

import os
import random
from pathlib import Path

from spanhouse_cli.main import main
from spanhouse_storage import Store, StoreUnavailable

BEFORE, AFTER = b"-", b"."
FAILURE_RATE = 0.05


def add_failures(insert, log):
    """Return a method of Store that calls `insert` and sometimes fails."""

    def insert_or_fail(*arguments, **options):
        number = random.random()
        if number > FAILURE_RATE:
            insert(*arguments, **options)
        if number < 2 * FAILURE_RATE:
            with log.open("ab") as file:
                file.write(AFTER if number > FAILURE_RATE else BEFORE)
            raise StoreUnavailable("random failure")

    return insert_or_fail


if __name__ == "__main__":
    for method in ("insert_segment", "insert_block"):
        setattr(Store, method, add_failures(getattr(Store, method), Path(os.environ["FAILURES"])))
    main()

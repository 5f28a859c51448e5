"""Run the `spanhouse` command with a store that fails at random.

One insert in five fails before the data is stored, and one in five afterwards. The file in the environment variable
FAILURES gets a character for each failure: BEFORE or AFTER.
"""

import os
import random
from pathlib import Path

from spanhouse_cli.main import main
from spanhouse_storage import Store, StoreUnavailable

BEFORE, AFTER = b"-", b"."
FAILURE_RATE = 0.2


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
    Store.insert_segment = add_failures(Store.insert_segment, Path(os.environ["FAILURES"]))
    main()

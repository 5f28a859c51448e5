"""The embedded engine as a server with ClickHouse's own HTTP and TCP interfaces, but without replication.

This script reads `config.xml` in the working directory, and runs until its input ends.
"""

import os
import sys
import threading
from pathlib import Path

_SERVE = """
SYSTEM START LISTEN TCP; SYSTEM START LISTEN HTTP;
SELECT sleep(3) FROM system.numbers SETTINGS max_block_size = 1 FORMAT Null
"""


def _serve() -> None:
    try:
        # Only this function of chDB runs `clickhouse local`, which can listen. Connections of chDB cannot.
        from chdb._chdb import query

        sys.stderr.write(query(_SERVE, "TabSeparated", path=str(Path("data").absolute())).error_message())
    finally:
        os._exit(1)


if __name__ == "__main__":
    threading.Thread(target=_serve, daemon=True).start()
    sys.stdin.read()
    os._exit(0)

"""Program that runs a `spanhouse` command, and stops the command when the parent process ends.

Usage: `python -m spanhouse_cli.lifeline DIRECTORY COMMAND...`

The parent keeps a pipe to the command's standard input open, and writes nothing. When the parent ends in any way, the
pipe closes, and the command stops as after SIGTERM. DIRECTORY, if not empty, is then deleted, because the parent can no
longer do it.
"""

import os
import shutil
import signal
import sys
import threading

from spanhouse_cli.main import main


def run() -> None:
    directory = sys.argv.pop(1)
    parent_ended = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    threading.Thread(target=_watch_parent, args=(parent_ended,), name="lifeline", daemon=True).start()
    try:
        main(prog_name="spanhouse")
    finally:
        if parent_ended.is_set() and directory:
            shutil.rmtree(directory, ignore_errors=True)


def _watch_parent(parent_ended: threading.Event) -> None:
    os.read(sys.stdin.fileno(), 1)
    parent_ended.set()
    os.kill(os.getpid(), signal.SIGTERM)


if __name__ == "__main__":
    run()

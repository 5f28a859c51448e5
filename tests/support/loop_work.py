"""Counts the work of event loops in function calls, which do not depend on the load of the machine."""

import asyncio
import sys
from contextlib import contextmanager
from unittest.mock import patch


@contextmanager
def calls_per_callback():
    """Provide a list that gets the number of function calls in each callback of any event loop."""
    counts, run = [], asyncio.Handle._run

    def run_counting(handle):
        calls = 0

        def count(frame, event, argument):
            nonlocal calls
            calls += event in ("call", "c_call")

        sys.setprofile(count)
        try:
            run(handle)
        finally:
            sys.setprofile(None)
            counts.append(calls)

    with patch.object(asyncio.Handle, "_run", run_counting):
        yield counts

"""Search for a regular expression, in a child process: `re` can take exponential time, and holds the GIL meanwhile."""

from __future__ import annotations

import asyncio
import marshal
import signal
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.failure import Failure

# The child limits itself, so it also ends if the agent is killed.
_PROGRAM = """
import marshal, re, signal, sys
if sys.platform == "win32":  # has no timer for CPU time
    import faulthandler
    faulthandler.dump_traceback_later(1, exit=True)
else:
    signal.setitimer(signal.ITIMER_PROF, 1)
if sys.platform == "linux":
    import resource
    resource.setrlimit(resource.RLIMIT_DATA, (64 << 20, 64 << 20))
pattern, texts = marshal.loads(sys.stdin.buffer.read())
match = next(filter(None, (re.search(pattern, text) for text in texts)), None)
sys.stdout.buffer.write(marshal.dumps(match and (match[min(1, match.re.groups)] or "")))
"""
_workers = ThreadPoolExecutor(2, "regex")


async def search(attempt: Attempt, pattern: str, texts: Sequence[str]) -> str | None:
    """Return the first match in one of the strings, or its first group. The time does not count for the attempt."""
    phase = attempt.phase
    attempt.begin(None)
    match = await asyncio.wrap_future(_workers.submit(_search, pattern, texts))
    attempt.begin(phase)
    return match


def _search(pattern: str, texts: Sequence[str]) -> str | None:
    command, data = [sys.executable, "-I", "-S", "-c", _PROGRAM], marshal.dumps((pattern, list(texts)))
    try:
        child = subprocess.run(command, input=data, capture_output=True, check=False)  # noqa: S603
    except OSError as error:
        raise Failure("resources", f"the agent cannot start a process: {str(error.strerror).lower()}") from None
    if sys.platform == "win32":
        is_too_slow = child.stderr.startswith(b"Timeout")
    else:
        is_too_slow = child.returncode == -signal.SIGPROF
    if is_too_slow or b"MemoryError" in child.stderr:
        raise Failure("invalid", "the regular expression needs more than 1 s of CPU time or 64 MiB; simplify it")
    if child.returncode:
        reason = child.stderr.decode(errors="replace").strip().rpartition("\n")[2] or f"status {child.returncode}"
        raise Failure("invalid", f"the search for the regular expression failed: {reason}")
    match: str | None = marshal.loads(child.stdout)  # noqa: S302
    return match

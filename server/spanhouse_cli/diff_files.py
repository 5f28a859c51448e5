"""The comparison of two trace files, without a server.

Each file is read by its own process. The imports are lazy, so that both processes do them at the same time.
"""

import filecmp
import gc
import re
import sys
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from pathlib import Path
from typing import Any

lazy from spanhouse_collector.errors import RequestError
lazy from spanhouse_collector.transports.file_reader import read_trace_file
lazy from spanhouse_collector.transports.json_parser import without_limits
lazy from spanhouse_query.traces.diff.comparison import compare
lazy from spanhouse_query.traces.diff.files import read_requests
lazy from spanhouse_query.traces.diff.requests import RequestSet
lazy from spanhouse_query.traces.diff.rules import Rules

from spanhouse_cli.errors import CommandError
from spanhouse_cli.output import echo_line

# A smaller file is read before another process has started.
_MIN_BYTES_FOR_PROCESS = 8 << 20
_MAX_BYTES = 16 << 30  # after decompression


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    """Keep the collector from scanning millions of objects again and again, none of which is garbage."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


@_without_garbage_collection()
def compare_files(before: Path, after: Path, service: str | None = None, **rules: Any) -> dict[str, Any]:
    """Return the answer of /api/v1/diff for two files. Raises CommandError."""
    try:
        if before.stat().st_size and filecmp.cmp(before, after, shallow=False):
            raise CommandError(f"{before} and {after} are the same recording, so nothing could differ")
        if min(before.stat().st_size, after.stat().st_size) < _MIN_BYTES_FOR_PROCESS:
            sides = [_read(before), _read(after)]
        else:
            with ProcessPoolExecutor(1, initializer=gc.disable) as pool:
                first = pool.submit(_read, before)
                second = _read(after)
                sides = [first.result(), second]
    except OSError as error:
        raise CommandError(f"cannot read {error.filename}: {error.strerror}") from error
    except (MemoryError, BrokenProcessPool) as error:
        raise CommandError("the files need too much memory; compare the parts of the suite separately") from error
    for path, side in zip((before, after), sides, strict=True):
        side.requests = [request for request in side.requests if service in (None, request.service)]
        if not side.requests:
            advice = (
                "its calls need a span of a request, job or test around them" if side.outside else "check its spans"
            )
            raise CommandError(f"{path} has no request{f' of the service {service}' if service else f'; {advice}'}")
    return compare(sides[0], sides[1], Rules(**rules), is_live=False).model_dump(mode="json")


def _read(path: Path) -> RequestSet:
    try:
        with without_limits():
            request, warning = read_trace_file(path.read_bytes(), _MAX_BYTES, sys.maxsize)
    except RequestError as error:
        reason = re.sub("the (request body|request|body)", "the file", str(error))
        raise CommandError(f"cannot read {path}: {reason}") from None
    if warning:
        echo_line(f"Warning: {path}: {warning}", err=True)
    return read_requests(request)

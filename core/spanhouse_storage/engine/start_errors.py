"""The cause of a failed start of the embedded engine, which comes with kilobytes of SQL."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from spanhouse_storage.errors import StoreError

_STDERR = 2
_MAX_CAUSE, _MAX_OUTPUT = 160, 1 << 20
_DEFINITION = re.compile(r"from metadata file (.+?\.sql)")
# About a setting of the allocator. It needs no action, and is not in the format of the log.
_MEMORY_NOTICE = re.compile(rb"^Low memory system detected .*\n", re.MULTILINE)


@contextmanager
def explaining_failure(engine: Path, output: IO[bytes]) -> Iterator[None]:
    """Hold the standard error back in a file. If the block raises StoreError, summarize it in one line instead."""
    previous = os.dup(_STDERR)
    os.dup2(output.fileno(), _STDERR)
    try:
        yield
    except StoreError as error:
        text = f"{os.pread(output.fileno(), _MAX_OUTPUT, 0).decode(errors='replace')} {error}"
        if "DB::Exception: " not in text:
            raise
        output.truncate(0)
        raise StoreError(f"cannot open the embedded engine in {engine}: {_summarize(text)}") from error
    finally:
        os.dup2(previous, _STDERR)
        os.close(previous)
        with suppress(OSError):
            os.write(_STDERR, _MEMORY_NOTICE.sub(b"", os.pread(output.fileno(), _MAX_OUTPUT, 0)))


def _summarize(message: str) -> str:
    text = " ".join(message.split())
    cause = re.sub(r" \(in file .+?\.sql\)", "", text.rpartition("DB::Exception: ")[2]).partition(": Cannot ")[0]
    cause = cause if len(cause) <= _MAX_CAUSE else f"{cause[:_MAX_CAUSE]}…"
    if definition := _DEFINITION.search(text):
        return f"the table in {definition[1]} is damaged ({cause}); restore a backup"
    return cause

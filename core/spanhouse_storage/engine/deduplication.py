"""Repair of ClickHouse's deduplication logs, so that a power failure neither duplicates nor loses spans.

Each table has a log of the parts that inserts created, and ignores an insert whose parts are in the log. The embedded
engine syncs parts to disk, but not these logs, and writes to a log before the part has its final name. So after a power
failure, a log can lack an existing part, whose spans would be stored twice, or contain a missing part, whose spans
would be lost.
"""

import fcntl
import logging
import os
from pathlib import Path

from spanhouse_runtime.durable_files import sync_file

from spanhouse_storage.part_names import PartName, parse_part_names

logger = logging.getLogger(__name__)

_LOG_DIRECTORIES = "store/*/*/deduplication_logs"
_LOGS = "deduplication_log_*.txt"
_GET_FLAGS, _SET_FLAGS, _SYNCHRONOUS = 0x80086601, 0x40086602, 0x8  # FS_IOC_GETFLAGS, FS_IOC_SETFLAGS, FS_SYNC_FL
# An insert creates up to 31 parts in a table, each with a line of less than 200 bytes.
_TAIL_BYTES = 64 << 10
_ADDED, _DROPPED = "1", "2"  # first field of a line, followed by the part and the id of the inserted block


def sync_logs(engine: Path) -> None:
    """Let the file system write changes of ClickHouse's deduplication logs, also future ones, to disk at once."""
    try:
        for directory in engine.glob(_LOG_DIRECTORIES):
            for path in (directory, *directory.glob(_LOGS)):
                _make_synchronous(path)
    except OSError as error:
        logger.info(
            "%s does not support synchronous files (%s), so after a power failure the last segment may be stored twice",
            engine,
            error,
        )


def forget_missing_parts(engine: Path) -> None:
    """Drop missing table parts from the deduplication logs, before the engine is opened. Raises OSError."""
    for directory in engine.glob(_LOG_DIRECTORIES):
        logs = sorted(directory.glob(_LOGS), key=lambda path: (len(path.name), path.name))
        if logs:
            _repair(logs[-1], [path.name for path in directory.parent.iterdir()])


def _repair(log: Path, part_names: list[str]) -> None:
    """Remove an incomplete last line of a deduplication log, and append entries that drop missing table parts."""
    with log.open("r+b") as file:
        start = max(0, file.seek(0, os.SEEK_END) - _TAIL_BYTES)
        file.seek(start)
        tail = file.read()
        complete_lines = tail[: tail.rfind(b"\n") + 1]
        parts: dict[str, str] = {}
        for line in complete_lines.decode("ascii", "replace").splitlines()[1 if start else 0 :]:
            operation, _, rest = line.partition("\t")
            part, _, block = rest.partition("\t")
            if operation == _ADDED:
                parts[block] = part
            else:
                parts.pop(block, None)
        existing = parse_part_names(part_names)
        missing = [(part, block) for block, part in parts.items() if not _exists(part, existing)]
        if missing or len(complete_lines) < len(tail):
            file.truncate(start + len(complete_lines))
            file.seek(0, os.SEEK_END)
            file.writelines(f"{_DROPPED}\t{part}\t{block}\n".encode() for part, block in missing)
            file.flush()
            sync_file(file.fileno())


def _exists(part: str, existing: list[PartName]) -> bool:
    """Return whether a ClickHouse table part exists, or a merged part that contains its data."""
    return any(other.has_blocks_of(name) for name in parse_part_names([part]) for other in existing)


def _make_synchronous(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        flags = int.from_bytes(fcntl.ioctl(descriptor, _GET_FLAGS, bytes(8))[:4], "little")
        if not flags & _SYNCHRONOUS:
            fcntl.ioctl(descriptor, _SET_FLAGS, (flags | _SYNCHRONOUS).to_bytes(8, "little"))
    finally:
        os.close(descriptor)

"""Access to quarantined telemetry for operators, who can list, retry and delete files that could not be stored.

All changes are single renames or removals, so they are safe while the collector runs.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from spanhouse_runtime.durable_files import sync_directory, write_durably
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX, DamagedRange, Frame, scan

from spanhouse_collector.quarantine.quarantine import METADATA_SUFFIX, RETRY_DIRECTORY, QuarantineKind
from spanhouse_collector.signals import SIGNALS

_SUFFIXES = (".frame", ".frames", ".torn")


@dataclass(frozen=True, slots=True)
class QuarantineEntry:
    """A file with telemetry that could not be stored. quarantined_at: unix nanoseconds. None means unknown."""

    id: str
    signal: str
    path: Path
    quarantined_at: int
    size: int
    kind: QuarantineKind
    reason: str
    tenant: str | None
    items: int | None
    requests: int | None
    is_retry_pending: bool = False

    def parts(self) -> Iterator[tuple[Frame | DamagedRange, bytes]]:
        """Yield each request of the file with its body, and each damaged range with its bytes. Raises OSError."""
        data = memoryview(self.path.read_bytes())
        for part in scan(data):
            yield part, bytes(data[part.body if isinstance(part, Frame) else part.start : part.end])


class NotRetryable(ValueError):
    """Error for a quarantined file that cannot be stored again. The message says why."""


class QuarantineDirectory:
    """The directory `quarantine/` of a collector, which may not exist yet. Methods raise OSError."""

    def __init__(self, directory: Path) -> None:
        self._directories = {signal: directory / signal for signal in SIGNALS}

    def entries(self) -> list[QuarantineEntry]:
        """Return all quarantined files, oldest first."""
        entries = []
        for signal, directory in self._directories.items():
            for location, is_retry_pending in ((directory, False), (directory / RETRY_DIRECTORY, True)):
                for path in _list_files(location):
                    metadata_path = _metadata_path(directory, path)
                    with suppress(FileNotFoundError):  # a collector has just taken it
                        entries.append(_read_entry(signal, path, metadata_path, is_retry_pending=is_retry_pending))
        return sorted(entries, key=lambda entry: (entry.quarantined_at, entry.id))

    def measure(self) -> tuple[int, int]:
        """Return the number of quarantined files and their total size in bytes."""
        locations = [
            path for directory in self._directories.values() for path in (directory, directory / RETRY_DIRECTORY)
        ]
        sizes = [path.stat().st_size for location in locations for path in _list_files(location)]
        return len(sizes), sum(sizes)

    def find(self, entry_id: str) -> QuarantineEntry | None:
        return next((entry for entry in self.entries() if entry.id == entry_id), None)

    def retry(self, entry: QuarantineEntry) -> None:
        """Mark a file, so that the running collector or the next one stores it again. Raises NotRetryable."""
        if entry.kind is QuarantineKind.DAMAGED:
            raise NotRetryable("it is damaged and has no valid request")
        if entry.kind is QuarantineKind.PARTIAL:
            raise NotRetryable("its spans are stored already, and would be stored again")
        if not entry.is_retry_pending:
            directory = self._directories[entry.signal]
            (directory / RETRY_DIRECTORY).mkdir(mode=0o700, exist_ok=True)
            entry.path.rename(directory / RETRY_DIRECTORY / entry.path.name)
            sync_directory(directory / RETRY_DIRECTORY)
            sync_directory(directory)

    def replace(self, entry: QuarantineEntry, parts: Sequence[bytes], requests: Mapping[str, int], items: int) -> None:
        """Keep only some parts of a file. requests: their number by tenant."""
        path = _metadata_path(self._directories[entry.signal], entry.path)
        # ClickHouse's message can quote the data. It goes first, because only the data leads to it.
        reason = "removed by `spanhouse delete`, together with a part of the data"
        metadata: dict[str, object] = {"kind": entry.kind, "quarantined_at": entry.quarantined_at, "reason": reason}
        if requests:
            metadata |= {"tenant": ", ".join(sorted(requests)), "requests": sum(requests.values()), "items": items}
        write_durably(path, [json.dumps(metadata, indent=2).encode(), b"\n"])
        if parts:
            write_durably(entry.path, parts)
        else:
            self.drop(entry)

    def drop(self, entry: QuarantineEntry) -> None:
        entry.path.unlink(missing_ok=True)
        _metadata_path(self._directories[entry.signal], entry.path).unlink(missing_ok=True)
        sync_directory(entry.path.parent)


def is_in_wal(wal_directory: Path, entry: QuarantineEntry) -> bool:
    """Return whether a quarantined file waits in the WAL to be stored again, perhaps split into several files."""
    return any((wal_directory / entry.signal).glob(f"{entry.id}*{SEGMENT_SUFFIX}"))


def _metadata_path(directory: Path, path: Path) -> Path:
    return directory / path.with_suffix(METADATA_SUFFIX).name


def _read_entry(signal: str, path: Path, metadata_path: Path, *, is_retry_pending: bool) -> QuarantineEntry:
    metadata = _read_metadata(metadata_path)
    return QuarantineEntry(
        id=path.stem,
        signal=signal,
        path=path,
        quarantined_at=metadata.get("quarantined_at") or path.stat().st_mtime_ns,
        size=path.stat().st_size,
        kind=QuarantineKind.DAMAGED
        if path.suffix == ".torn"
        else QuarantineKind(metadata.get("kind", QuarantineKind.REFUSED)),
        reason=metadata.get("reason", "unknown, because the .json file beside it is missing"),
        tenant=metadata.get("tenant"),
        items=metadata.get("items"),
        requests=metadata.get("requests"),
        is_retry_pending=is_retry_pending,
    )


def _list_files(directory: Path) -> list[Path]:
    return [path for path in directory.iterdir() if path.suffix in _SUFFIXES] if directory.is_dir() else []


def _read_metadata(path: Path) -> dict[str, Any]:
    try:
        metadata = json.loads(path.read_bytes())
    except OSError, ValueError:
        return {}
    return metadata if isinstance(metadata, dict) else {}

"""The quarantine directory of one signal, to which the collector moves data that ClickHouse cannot store."""

import json
import os
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from enum import StrEnum
from pathlib import Path

from spanhouse_runtime.durable_files import TEMPORARY_SUFFIX, sync_directory, write_durably

METADATA_SUFFIX = ".json"
RETRY_DIRECTORY = "retry"


class QuarantineKind(StrEnum):
    """Why data is in quarantine: label `reason` of the metric `spanhouse_frames_quarantined_total`."""

    REFUSED = "refused"  # ClickHouse cannot read it
    MEMORY = "memory"  # ClickHouse needs more memory for it than it has
    PARTIAL = "partial"  # the spans are stored, but rollups lack some of them
    DAMAGED = "damaged"  # bytes of a segment that are no valid frame


class Quarantine:
    """A directory for data that cannot be stored.

    Each data file has a `.json` file beside it that states the reason. A `.frame` file has one refused request, a
    `.frames` file several, and a `.torn` file damaged bytes of the WAL. Files in `retry/` were selected by an operator
    to be stored again. on_add: function that is called for new files with the tenant ("" if unknown), the reason and
    the number of requests.
    """

    def __init__(self, directory: Path, on_add: Callable[[str, QuarantineKind, int], None] = lambda *_: None) -> None:
        self.directory = directory
        self._retry_directory = directory / RETRY_DIRECTORY
        self._on_add = on_add

    def open(self) -> None:
        """Create the quarantine directory, and remove unfinished files of an earlier process. Raises OSError."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        for temporary in self.directory.glob(f"*{TEMPORARY_SUFFIX}"):
            temporary.unlink()

    def add(
        self,
        name: str,
        data: bytes | memoryview,
        *,
        kind: QuarantineKind,
        reason: str,
        requests: Mapping[str, int] | None = None,
        items: int | None = None,
    ) -> Path:
        """Write data and the reason to disk, and return the path. requests: number by tenant. Raises OSError."""
        path = self.directory / name
        metadata: dict[str, object] = {"kind": kind}
        if requests:
            metadata |= {"tenant": ", ".join(sorted(requests)), "requests": sum(requests.values())}
        if items is not None:
            metadata["items"] = items
        metadata |= {"quarantined_at": time.time_ns(), "reason": reason}
        write_durably(path, [data])
        write_durably(path.with_suffix(METADATA_SUFFIX), [json.dumps(metadata, indent=2).encode(), b"\n"])
        for tenant, count in (requests or {"": 1}).items():
            self._on_add(tenant, kind, count)
        return path

    def has_retry_directory(self) -> bool:
        """Return whether an operator has ever selected files to be stored again."""
        return os.access(self._retry_directory, os.F_OK)

    def retry_paths(self) -> list[Path]:
        """Return the files that an operator has selected to be stored again, oldest first. Raises OSError."""
        paths = self._retry_directory.iterdir() if self._retry_directory.is_dir() else ()
        return sorted(path for path in paths if path.suffix in (".frame", ".frames"))

    def remove_metadata(self, path: Path) -> None:
        """Remove the `.json` file that describes a quarantined file, because the data was taken out of quarantine."""
        with suppress(OSError):  # another file of this name would replace it
            (self.directory / path.with_suffix(METADATA_SUFFIX).name).unlink(missing_ok=True)
            sync_directory(path.parent)

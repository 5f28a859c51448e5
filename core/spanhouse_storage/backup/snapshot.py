"""The files of a data directory at one moment, as hard links that outlive merges and exports.

`BACKUP` only writes below a path that is set when the engine starts, and omits the deduplication logs. With these
logs, a snapshot is what a crash would leave: the next start stores each WAL segment once, even a partly stored one.
"""

import os
import shutil
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from spanhouse_storage.backup.archive import BackupError, Source
from spanhouse_storage.damage.links import METADATA_LINK
from spanhouse_storage.damage.register import REGISTER_FILE
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.engine.embedded import SNAPSHOT
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX, Frame, scan
from spanhouse_storage.store import Store

# The engine lists the tables, because a stopped directory may have those of an earlier version.
_TABLES = """
SELECT name, data_paths[1] AS directory, active_parts FROM system.tables
WHERE database = currentDatabase() AND engine LIKE '%MergeTree'
"""
_FILES_BESIDE_PARTS = ("format_version.txt", "mutation_*.txt", "deduplication_logs/*")


class Snapshot:
    """Methods block, and raise OSError or StoreError. metadata: see `Manifest`."""

    def __init__(self, store: Store, data: DataDirectory) -> None:
        self._store = store
        self._data = data
        self._engine = data.engine.resolve()
        self._directory = self._engine / SNAPSHOT
        self._sources: dict[str, Source] = {}
        self._link_count = 0
        self.metadata = (self._engine / METADATA_LINK).resolve().relative_to(self._engine).as_posix()

    def take(self) -> None:
        """Link all files. Nothing may write to the tables meanwhile, but the WAL may grow."""
        self.remove()
        self._directory.mkdir(parents=True)
        self._require_hard_links()
        paths = [*(self._engine / self.metadata).glob("*.sql"), self._engine / REGISTER_FILE]
        self._sources = self._link("engine", self._engine, paths)
        for table in self._store.rows(_TABLES):
            directory = Path(table["directory"]).resolve()
            paths = [path for pattern in _FILES_BESIDE_PARTS for path in directory.glob(pattern)]
            self._sources |= self._link("engine", self._engine, paths)
            if table["active_parts"]:
                self._store.command(f"ALTER TABLE `{table['name']}` FREEZE WITH NAME '{SNAPSHOT.name}'")
        self._sources |= self._link_waiting_data()

    def list_sources(self) -> dict[str, Source]:
        """Return the files by their path in a data directory."""
        sources = dict(self._sources)
        for path in list_files(self._directory / "store"):
            sources[f"engine/{path.relative_to(self._directory)}"] = Source(path, path.stat().st_size)
        segments = sorted(name for name in sources if name.startswith("log/") and name.endswith(SEGMENT_SUFFIX))
        for newest in {Path(name).parent: name for name in segments}.values():
            sources[newest] = _without_unfinished_write(sources[newest])
        return sources

    def remove(self) -> None:
        with suppress(FileNotFoundError):
            shutil.rmtree(self._directory)

    def _require_hard_links(self) -> None:
        (file := self._directory / "file").touch()
        try:
            file.with_name("link").hardlink_to(file)
        except OSError as error:
            raise BackupError(
                f"the file system of {self._engine} cannot create hard links ({error.strerror}), which backups need; "
                "stop Spanhouse, and copy the data directory"
            ) from error

    def _link_waiting_data(self) -> dict[str, Source]:
        log, quarantine = self._data.log, self._data.quarantine
        while True:
            entries = list_files(quarantine)
            # These files come first, so that they name no request that the segments lack. They change in place.
            sources = self._link("log", log, log.glob("*.state/*"), copies=True)
            others = [path for path in list_files(log) if path.parent.suffix != ".state"]
            sources |= self._link("log", log, others) | self._link("quarantine", quarantine, entries)
            if list_files(quarantine) == entries:  # otherwise a retry has moved a file, which may be missing or doubled
                return sources

    def _link(self, prefix: str, root: Path, paths: Iterable[Path], *, copies: bool = False) -> dict[str, Source]:
        sources = {}
        for path in paths:
            self._link_count += 1
            link = self._directory / str(self._link_count)
            with suppress(FileNotFoundError):  # such as the file of a finished mutation
                if not copies:
                    with suppress(OSError):  # the WAL may have a disk of its own
                        link.hardlink_to(path)
                if not link.exists():
                    shutil.copyfile(path, link)
                sources[f"{prefix}/{path.relative_to(root)}"] = Source(link, link.stat().st_size)
        return sources


def list_files(directory: Path) -> list[Path]:
    """Return all files below a directory, which may be missing. Raises OSError."""

    def on_error(error: OSError) -> None:
        if not isinstance(error, FileNotFoundError):
            raise error

    return sorted(Path(parent, name) for parent, _, names in os.walk(directory, onerror=on_error) for name in names)


def _without_unfinished_write(segment: Source) -> Source:
    with segment.path.open("rb") as file:
        ends = [part.end for part in scan(memoryview(file.read(segment.size))) if isinstance(part, Frame)]
    return segment._replace(size=max(ends, default=0))

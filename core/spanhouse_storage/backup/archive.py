"""The file of a backup: a ZIP archive whose last member is a manifest. ClickHouse has compressed the data already."""

import json
import os
import re
import shutil
import time
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path, PurePosixPath
from typing import IO, Annotated, Any, NamedTuple
from zipfile import ZIP_DEFLATED, ZIP_STORED, BadZipFile, ZipFile, ZipInfo

from pydantic import Field, TypeAdapter, ValidationError
from spanhouse_runtime.durable_files import sync_directory, sync_file

from spanhouse_storage import part_names
from spanhouse_storage.config import MIB
from spanhouse_storage.errors import StoreError
from spanhouse_storage.versions import SCHEMA_VERSION

type Report = Callable[[str], None]
type SettingRows = Mapping[str, Sequence[Mapping[str, Any]]]

DIRECTORIES = ("engine", "log", "quarantine")
"""Those of the data directory that a full backup has."""
_FORMAT = 1
DEFAULT_NAME, _MANIFEST, _SETTINGS = "spanhouse-backup.zip", "spanhouse-manifest.json", "settings.json"
_REPORT_SECONDS = 1.0
# A single sync of gigabytes would delay the syncs of the WAL, for which senders wait.
_SYNC_BYTES = 64 * MIB
_MAX_SETTINGS_BYTES = 256 * MIB
_MANIFEST_BYTES_PER_FILE = 64  # besides its name
_FILE_OF_PART = re.compile(rf"engine/store/[^/]+/[^/]+/{part_names.PATTERN}/.+")
_DAMAGE = (BadZipFile, EOFError, KeyError, RuntimeError, TypeError, ValueError, zlib.error)


class BackupError(StoreError):
    """Raised if a backup cannot be written or restored as requested. The message says what to do."""


class Source(NamedTuple):
    """The first `size` bytes of a file."""

    path: Path
    size: int


@dataclass(frozen=True, slots=True)
class Manifest:
    """The description of a backup, which is stored in its archive.

    created_at: unix nanoseconds.
    migrations: the records of `schema_migrations`, as checksums by version.
    files: the CRC-32 of each other member.
    metadata: the directory in `engine` with the definitions of the tables; empty if the backup has only settings.
    """

    created_at: Annotated[int, Field(ge=0, lt=2**63)]
    migrations: Mapping[str, str]
    metadata: str = ""
    files: Mapping[str, int] = field(default_factory=dict)
    format: int = _FORMAT


class _Progress:
    def __init__(self, verb: str, total: int, report: Report) -> None:
        self._verb, self._total, self._report = verb, total, report
        self._bytes = 0
        self._next_report = 0.0

    def read(self, file: IO[bytes], size: int) -> Iterator[bytes]:
        while chunk := file.read(min(size, MIB)):
            if (now := time.monotonic()) >= self._next_report:
                self._next_report = now + _REPORT_SECONDS
                self._report(f"{self._verb} {self._total / MIB:,.1f} MiB: {self._bytes / self._total:.0%}")
            size -= len(chunk)
            self._bytes += len(chunk)
            yield chunk


class Archive:
    """An open backup. Methods block, and raise BackupError or OSError."""

    def __init__(self, path: Path, file: IO[bytes]) -> None:
        self.path = path
        with self._reading():
            self._zip = ZipFile(file)
            limit = MIB + sum(len(json.dumps(name)) + _MANIFEST_BYTES_PER_FILE for name in self._zip.namelist())
            text = self._read(_MANIFEST, limit)
            if json.loads(text)["format"] > _FORMAT:
                raise BackupError(f"a newer Spanhouse has written {path}; restore it with that version")
            self.manifest = _parse(_MANIFEST, text, Manifest)
        self._skipped: set[str] = set()
        self._members = [member for member in self._zip.infolist() if member.filename != _MANIFEST]
        self.size = sum(member.file_size for member in self._members)

    def verify(self, report: Report, *, skips_damaged: bool = False) -> None:
        """Check that this version can restore the backup, and read all files to compare their checksums.

        skips_damaged: whether to accept damaged files of parts. `extract` leaves them empty, which the engine notices.
        """
        if not self.manifest.migrations.keys() <= set(map(str, range(SCHEMA_VERSION + 1))):
            raise BackupError(f"{self.path} has the schema of a newer Spanhouse; restore it with that one")
        progress = _Progress("Checking", self.size, report)
        with self._reading():
            checksums = {member.filename: member.CRC for member in self._members}
            if differences := checksums.items() ^ self.manifest.files.items():
                raise ValueError(f"{min(differences)[0]!r} does not match the manifest")
            for name in {*checksums, f"engine/{self.manifest.metadata}"} - {_SETTINGS}:
                if name.partition("/")[0] not in DIRECTORIES or ".." in PurePosixPath(name).parts:
                    raise ValueError(f"{name!r} is not a file of a data directory")
            for member in self._members:
                try:
                    with self._open(member) as file:
                        for _ in progress.read(file, member.file_size):
                            pass
                except _DAMAGE as error:
                    if not _FILE_OF_PART.fullmatch(member.filename):
                        raise
                    if not skips_damaged:
                        raise ValueError(f"{error}; --skip-damaged restores it without this part") from error
                    self._skipped.add(member.filename)

    def read_settings(self) -> SettingRows:
        with self._reading():
            return _parse(
                _SETTINGS, self._read(_SETTINGS, _MAX_SETTINGS_BYTES), dict[str, list[dict[str, str | int | bool]]]
            )

    def extract(self, directory: Path, report: Report) -> None:
        """Write the files of a verified backup to a data directory, without syncing them."""
        progress = _Progress("Restoring", self.size, report)
        for member in self._members:
            if member.filename != _SETTINGS:
                path = directory / member.filename
                path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                with self._reading(), _create_private(path) as target:
                    if member.filename not in self._skipped:
                        with self._open(member) as source:
                            target.writelines(progress.read(source, member.file_size))

    def _open(self, member: ZipInfo) -> IO[bytes]:
        if member.compress_type not in (ZIP_STORED, ZIP_DEFLATED):  # Python expands the others without a limit
            raise ValueError(f"{member.filename!r} has an unsupported compression")
        return self._zip.open(member)

    def _read(self, name: str, limit: int) -> bytes:
        if (member := self._zip.getinfo(name)).file_size > limit:
            raise ValueError(f"{name} is larger than {limit:,} bytes")
        with self._open(member) as file:
            return file.read(member.file_size)

    @contextmanager
    def _reading(self) -> Iterator[None]:
        try:
            yield
        except _DAMAGE as error:
            raise BackupError(f"{self.path} is damaged, incomplete or not a backup of Spanhouse: {error}") from error


def _parse[T](name: str, text: bytes, content_type: type[T]) -> T:
    try:
        return TypeAdapter(content_type).validate_json(text, strict=True)
    except ValidationError as error:
        first = error.errors()[0]
        raise ValueError(f"{name}: {'.'.join(map(str, first['loc'])):.100}: {first['msg']}") from error


def locate(path: Path) -> Path:
    """Return the file that a user means by a path, which may be a directory."""
    return (path / DEFAULT_NAME if path.is_dir() else path).resolve()


@contextmanager
def open_archive(path: Path) -> Iterator[Archive]:
    if not (path := locate(path)).is_file():
        raise BackupError(f"there is no backup at {path}")
    with path.open("rb") as file:
        yield Archive(path, file)


def require_replaceable(path: Path, *, is_full: bool) -> None:
    """Raise BackupError if a new backup would overwrite anything but one with the same or a smaller scope."""
    if not path.exists():
        return
    with suppress(BackupError), open_archive(path) as archive:
        if is_full or not archive.manifest.metadata:
            return
    raise BackupError(f"{path} exists, and is not a backup of the same kind; choose another path")


def require_space(directory: Path, size: int) -> None:
    if (free := shutil.disk_usage(directory).free) < size:
        raise BackupError(f"{directory} needs {size / MIB:,.1f} MiB of free space, but has {free / MIB:,.1f} MiB")


def write_archive(
    path: Path, manifest: Manifest, settings: SettingRows, sources: Mapping[str, Source], report: Report
) -> None:
    """Write a backup, which gets its name only when it is on disk and verified. Raises BackupError or OSError."""
    progress = _Progress("Writing", sum(source.size for source in sources.values()), report)
    partial, synced = partial_path(path), 0
    file = _create_private(partial)
    try:
        with file:
            with ZipFile(file, "w") as archive:
                archive.writestr(_SETTINGS, json.dumps(settings))
                for name, source in sources.items():
                    with source.path.open("rb") as content, archive.open(name, "w", force_zip64=True) as member:
                        for chunk in progress.read(content, source.size):
                            member.write(chunk)
                            if file.tell() - synced >= _SYNC_BYTES:
                                sync_file(file.fileno())
                                synced = file.tell()
                files = {entry.filename: entry.CRC for entry in archive.infolist()}
                archive.writestr(_MANIFEST, json.dumps(asdict(replace(manifest, files=files))))
            file.flush()
            sync_file(file.fileno())
        with open_archive(partial) as written:
            written.verify(report)
            written.read_settings()
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)
    sync_directory(path.parent)


def partial_path(path: Path) -> Path:
    return path.with_name(f"{path.name}.partial")


def _create_private(path: Path) -> IO[bytes]:
    return os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb")

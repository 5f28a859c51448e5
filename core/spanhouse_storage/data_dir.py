"""Layout of the data directory, and a lock so that only one process uses it."""

import fcntl
import os
import stat
from contextlib import suppress
from pathlib import Path

from spanhouse_storage.damage.links import find_databases
from spanhouse_storage.errors import DataDirectoryBusy, StoreError

_OWN_NAMES = (
    *("engine", "engine.promoted", "promotion", "log", "quarantine", "agent"),
    *("lock", "epoch", "has_engine", "has_size_limit", "restoring", "restored"),
    *("spanhouse.json", "owner.token", "privacy_rules.json", "privacy-suffix.key", "collector_name"),
)


class DataDirectory:
    """Paths in the data directory.

    engine: database of the embedded ClickHouse engine. log: received data that is not in the database yet.
    quarantine: data that the database rejected. runtime: file with the addresses of the running process.
    agent: files of the local agent. owner_token: file with which commands manage access in the running process.
    promotion: state of `spanhouse promote`. promoted_engine: what was `engine` before that moved its data.
    restoring: file that marks an unfinished restore. restored: its name afterwards, until the directory is used.
    engine_marker: file that says that `engine` has a database, which may be on another disk.
    size_limit_marker: file that says that `default_max_data_size` applies to the store.
    privacy_rules: a copy of those that admins have saved, in case their table is damaged.
    collector_name: file with the name by which the deletions of a ClickHouse server know this directory.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.engine = path / "engine"
        self.engine_marker = path / "has_engine"
        self.size_limit_marker = path / "has_size_limit"
        self.promoted_engine = path / "engine.promoted"
        self.promotion = path / "promotion"
        self.log = path / "log"
        self.quarantine = path / "quarantine"
        self.agent = path / "agent"
        self.runtime = path / "spanhouse.json"
        self.owner_token = path / "owner.token"
        self.privacy_rules = path / "privacy_rules.json"
        self.collector_name = path / "collector_name"
        self.restoring = path / "restoring"
        self.restored = path / "restored"
        self._lock_file: int | None = None

    def lock(self, *, for_restore: bool = False) -> None:
        """Create and lock the data directory. Raises DataDirectoryBusy if it is in use, otherwise StoreError."""
        try:
            self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock_file = os.open(self.path / "lock", os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            raise StoreError(f"cannot use the data directory {self.path}: {error.strerror}") from error
        try:
            fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            owner = os.read(lock_file, 32).decode(errors="replace").strip() or "unknown"
            os.close(lock_file)
            raise self._lock_error(error, owner) from error
        with suppress(OSError):  # on a full disk, the error of a second process lacks the process id
            os.ftruncate(lock_file, 0)
            os.write(lock_file, f"{os.getpid()}\n".encode())
        self._lock_file = lock_file
        if self.restoring.exists() and not for_restore:
            self.unlock()
            raise StoreError(f"the restore into {self.path} has not finished; repeat `spanhouse restore`")
        with suppress(OSError):
            self.restored.unlink()
        self.restrict()

    def restrict(self) -> None:
        """Take the rights of other users from Spanhouse's own files. The directory itself may hold others too."""
        for name in _OWN_NAMES:
            _restrict(self.path / name)

    def require_access(self) -> None:
        for directory in (self.engine, self.log, self.quarantine):
            if os.access(directory, os.F_OK):
                _require_access(directory, self.path)

    def has_database(self) -> bool:
        return self.engine_marker.exists() or bool(find_databases(self.engine))

    def require_database(self) -> None:
        """Raise StoreError if the embedded engine had a database here, and would now create an empty one."""
        is_promoted = (self.promotion / "plan.json").exists()  # written when a promotion switches to its target
        if self.engine_marker.exists() and not (is_promoted or find_databases(self.engine)):
            raise StoreError(
                f"the database in {self.engine} is missing; mount or copy it, restore a backup into a new directory, "
                f"or delete {self.engine_marker} to start without its data"
            )

    def _lock_error(self, error: OSError, owner: str) -> StoreError:
        if isinstance(error, BlockingIOError):
            return DataDirectoryBusy(
                f"the data directory {self.path} is in use by another Spanhouse (process {owner}); stop it, or choose "
                "another directory with --data-dir"
            )
        return StoreError(
            f"cannot lock the data directory {self.path}: {error.strerror}; its file system must support flock, as "
            "local ones do"
        )

    def unlock(self) -> None:
        """Release the lock. The lock file remains, because two processes could lock different files otherwise."""
        if self._lock_file is not None:
            self.runtime.unlink(missing_ok=True)
            self.owner_token.unlink(missing_ok=True)
            os.ftruncate(self._lock_file, 0)
            os.close(self._lock_file)
            self._lock_file = None


def _restrict(path: Path) -> None:
    """Let only the owner use a path. If it belongs to another user, as a mounted volume may, restrict its entries."""
    with suppress(OSError):  # it is missing, or its file system has no modes
        status = path.stat()
        if os.geteuid() in (0, status.st_uid):
            if status.st_mode & 0o077:
                path.chmod(stat.S_IMODE(status.st_mode) & ~0o077)
        elif stat.S_ISDIR(status.st_mode):
            for entry in path.iterdir():
                if not entry.is_symlink():
                    _restrict(entry)


def _require_access(directory: Path, data_dir: Path) -> None:
    """Raise StoreError for a file that this user cannot use, which the engine would take for a damaged one."""
    if not directory.is_dir():
        raise StoreError(f"{directory} is not a directory; move it away, or choose another --data-dir")
    paths = [(str(directory), os.R_OK | os.W_OK | os.X_OK)]
    while paths:
        path, mode = paths.pop()
        # The files of another running server can disappear at any time.
        if not os.access(path, mode) and os.access(path, os.F_OK):
            raise StoreError(
                f"user {os.geteuid()} cannot {'write to' if os.access(path, os.R_OK) else 'read'} {path}; "
                f"{data_dir} must be writable and belong to this user with all its files (chown -R)"
            )
        if mode & os.X_OK:
            with suppress(FileNotFoundError), os.scandir(path) as entries:
                paths += [(entry.path, mode if entry.is_dir(follow_symlinks=False) else os.R_OK) for entry in entries]

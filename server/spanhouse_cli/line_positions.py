"""The saved positions from which `send-logs --follow` continues after a restart."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from spanhouse_runtime.durable_files import write_durably

from spanhouse_cli.errors import CommandError


@dataclass
class Position:
    """How far a file was read, and what the server has not confirmed of that."""

    inode: int = 0
    modified_at: int = 0
    offset: int = 0
    last_bytes: bytes = b""  # before the offset; they identify the content
    partial_line: bytes = b""
    held_lines: list[bytes] = field(default_factory=list)
    # After a crash, the same lines are sent with the same time, by which the server recognizes a repeated request.
    batch: list[bytes] = field(default_factory=list)
    batch_time: int = 0


class PositionStore:
    """A directory with the positions of files, which stay locked until the process ends. Methods raise OSError."""

    def __init__(self, directory: Path, paths: Sequence[Path]) -> None:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._directory = directory
        lock = os.open(directory / "lock", os.O_WRONLY | os.O_CREAT, 0o600)
        for path in paths:
            try:
                # Each file locks another byte, so commands with different files can share the directory.
                fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, int(_hash(path), 16))
            except (BlockingIOError, PermissionError) as error:
                os.close(lock)
                raise OSError(f"another command follows {path}") from error

    def load(self, path: Path) -> Position | None:
        file = self._directory / _hash(path)
        try:
            return Position(**json.loads(file.read_bytes(), object_hook=_decode))
        except FileNotFoundError:
            return None
        except (ValueError, TypeError) as error:
            raise CommandError(f"the position of {path} is damaged; delete {file} to start again") from error

    def save(self, path: Path, position: Position) -> None:
        text = json.dumps(vars(position), default=lambda data: {"bytes": data.decode("latin-1")})
        write_durably(self._directory / _hash(path), [text.encode()])


def default_directory(*destination: object) -> Path:
    """Return a directory for each destination, because one has not received what was sent to another."""
    state_home = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state")
    return state_home / "spanhouse-send-logs" / _hash(*destination)


def _decode(members: dict[str, str]) -> object:
    return members["bytes"].encode("latin-1") if "bytes" in members else members


def _hash(*values: object) -> str:
    return hashlib.sha256(os.fsencode("\0".join(map(str, values)))).hexdigest()[:15]

"""Creation and removal of Unix domain sockets that servers listen on."""

import socket
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

PREFIX = "unix:"
# Owner and group may connect. The permissions of the directory can restrict or extend this.
_MODE = 0o660


def parse_address(address: str) -> Path | None:
    """Return the path of a Unix socket address such as `unix:/run/otlp.sock`, or None for other addresses."""
    return Path(address.removeprefix(PREFIX)) if address.startswith(PREFIX) else None


def listen(path: Path, backlog: int) -> socket.socket:
    """Return a Unix socket that listens on this path, with up to `backlog` waiting connections. Raises OSError."""
    remove_stale(path)
    listener = socket.socket(socket.AF_UNIX)
    try:
        listener.bind(str(path))
        set_permissions(path)
        listener.listen(backlog)
    except OSError:
        listener.close()
        raise
    return listener


def remove_stale(path: Path) -> None:
    """Remove a socket that a killed process left behind. Raises OSError if it is in use or not a socket."""
    try:
        mode = path.stat(follow_symlinks=False).st_mode
    except FileNotFoundError:
        return
    if not stat.S_ISSOCK(mode):
        raise FileExistsError(f"{path} exists and is not a socket")
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(1)
        try:
            client.connect(str(path))
        except ConnectionRefusedError:
            path.unlink(missing_ok=True)
            return
        except TimeoutError:  # in use by a busy process
            pass
    raise FileExistsError("Address already in use")


def set_permissions(path: Path) -> None:
    """Allow the owner and the group of a new Unix socket to connect, whatever the process's umask is."""
    path.chmod(_MODE)


def remover(path: Path) -> Callable[[], None]:
    """Return a function that removes the Unix socket at this path, unless another process has replaced it by then."""
    identity = _identity(path)

    def remove() -> None:
        with suppress(FileNotFoundError):
            if _identity(path) == identity:
                path.unlink()

    return remove


def _identity(path: Path) -> tuple[int, int, int]:
    # With the modification time, because a later file may get the same inode. Owner and mode may change.
    status = path.stat()
    return status.st_dev, status.st_ino, status.st_mtime_ns

"""The secret key of the suffixes that keep series and services apart after rules have changed their names."""

import secrets
import threading
from pathlib import Path

from spanhouse_runtime.durable_files import write_durably


class SuffixKey:
    """The configured key, or else a random one. path: keeps that, so that series continue after a restart."""

    def __init__(self, key: bytes | None = None, path: Path | None = None) -> None:
        self._key = key
        self._path = path
        self._lock = threading.Lock()

    def read(self) -> bytes:
        """Return the key, which is created when it is first needed. Raises OSError."""
        with self._lock:
            if not self._key and self._path and self._path.exists():
                self._key = self._path.read_bytes().strip()
            if not self._key:
                key = secrets.token_hex(32).encode()
                if self._path:
                    write_durably(self._path, [key])
                self._key = key
            return self._key

"""The list of the damaged parts of a store."""

import logging
import threading
from collections.abc import Collection, Iterable
from pathlib import Path

from spanhouse_storage.damage.json_files import read_json, write_json
from spanhouse_storage.damage.parts import Damage
from spanhouse_storage.errors import AccessDamaged

logger = logging.getLogger(__name__)

REGISTER_FILE = "damage.json"


class DamageRegister:
    """Damage stays in the register until an operator discards it. engine: the directory of the embedded engine.

    suspects: the names of parts that errors have mentioned, and that are not checked yet.
    read_at: the monotonic time at which a ClickHouse server was asked for its damaged parts.
    """

    def __init__(self, engine: Path | None = None) -> None:
        self.engine = engine
        self._path = engine and engine / REGISTER_FILE
        self._lock = threading.Lock()
        self.entries: tuple[Damage, ...] = ()
        self.suspects: set[str] = set()
        self.read_at = float("-inf")

    def load(self) -> tuple[Damage, ...]:
        """Return the entries of the previous process."""
        return (self._path and read_json(self._path, tuple[Damage, ...])) or ()

    def replace(self, entries: Iterable[Damage]) -> None:
        """Log the new entries, and save all. This blocks."""
        previous, self.entries = self.entries, tuple(dict.fromkeys(entries))
        for damage in self.entries:
            is_removed_now = damage.state == "missing" and any(each.part == damage.part for each in previous)
            if damage not in previous and not is_removed_now:
                logger.warning("%s; run `spanhouse verify`", damage)
        if self._path and self.entries:
            write_json(self._path, tuple[Damage, ...], self.entries)
        elif self._path:
            self._path.unlink(missing_ok=True)

    def change(self, *, removed: Collection[Damage] = (), added: Collection[Damage] = ()) -> None:
        with self._lock:
            self.replace([*(damage for damage in self.entries if damage not in removed), *added])

    def require_intact_access(self) -> None:
        """Raise AccessDamaged if users or tokens may have lost a change."""
        for damage in self.entries:
            if damage.endangers_access:
                raise AccessDamaged(
                    f"{damage}, so revoked credentials could work again; run `spanhouse verify --repair`, or restore a "
                    "backup"
                )

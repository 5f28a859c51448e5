"""The lists of the embedded engine's parts, with which the next start notices that one has disappeared.

The inventory is taken at the stop, and is only valid until the next start, because deletions remove parts too. Nothing
deletes users and tokens before they expire, so their parts have a second list, which stays valid after a crash.
"""

import logging
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from spanhouse_storage.damage.json_files import read_json, write_json
from spanhouse_storage.damage.parts import ACCESS_TABLES, Part
from spanhouse_storage.damage.table_files import find_table_directories, read_definitions
from spanhouse_storage.part_names import PartName, is_covered, parse_part_names

logger = logging.getLogger(__name__)

INVENTORY_FILE, _ACCESS_FILE = "inventory.json", "access_parts.json"


@dataclass(frozen=True, slots=True)
class Inventory:
    """A record of the engine's parts and tables, by which missing ones are noticed.

    parts: the active ones.
    names: of all parts on the disk, by table.
    definitions: SQL by table.
    """

    parts: list[Part]
    names: dict[str, list[PartName]] = field(default_factory=dict)
    definitions: dict[str, str] = field(default_factory=dict)


def list_part_names(engine: Path) -> dict[str, list[PartName]]:
    """Return the parts on the disk by table, including replaced ones. Raises OSError."""
    directories = find_table_directories(engine).items()
    return {table: parse_part_names(part.name for part in path.glob("*")) for table, path in directories}


def write_inventory(engine: Path, parts: Iterable[Part]) -> None:
    """Save the inventory of a stopped engine, given its last active parts. Raises OSError."""
    names = list_part_names(engine)
    parts = [part for part in parts if is_covered(part.name, names.get(part.table, ()))]  # others have just expired
    write_json(engine / INVENTORY_FILE, Inventory, Inventory(parts, names, read_definitions(engine)))
    write_access_parts(engine, parts)


def write_access_parts(engine: Path, parts: Iterable[Part]) -> None:
    write_json(engine / _ACCESS_FILE, list[Part], [part for part in parts if part.table in ACCESS_TABLES])


def read_inventory(engine: Path) -> Inventory:
    """Return what a stopped engine must have, as far as that is known. Raises OSError."""
    if inventory := read_json(engine / INVENTORY_FILE, Inventory):
        if not (new_part := _find_new_part(engine, inventory)):
            return inventory
        # An earlier version of Spanhouse may have run since, which keeps no inventory.
        logger.warning("%s is newer than the last inventory, so missing parts stay unnoticed at this start", new_part)
    parts = read_json(engine / _ACCESS_FILE, list[Part]) or []
    unexpired = [part for part in parts if not 0 < part.expiry < time.time()]
    return Inventory(unexpired, inventory.names if inventory else {})


def _find_new_part(engine: Path, inventory: Inventory) -> Path | None:
    """Return a part with rows that the inventory does not know. Copies can leave old parts and empty directories."""
    directories = find_table_directories(engine)
    for table, names in list_part_names(engine).items():
        known = inventory.names.get(table, [])
        for name in map(str, set(names) - set(known)):
            if not is_covered(name, known) and any(
                file.stat().st_size for file in (directories[table] / name).glob("*")
            ):
                return directories[table] / name
    return None

"""Inspection of the embedded engine's directory at its start. The engine sets damaged parts aside without a message."""

import shutil
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from spanhouse_storage.damage.inventory import (
    INVENTORY_FILE,
    Inventory,
    list_part_names,
    read_inventory,
    write_inventory,
)
from spanhouse_storage.damage.links import restore_links
from spanhouse_storage.damage.parts import ACTIVE_PARTS, Damage, Part, detached_parts_sql, name_of_detached
from spanhouse_storage.damage.register import DamageRegister
from spanhouse_storage.damage.table_files import (
    find_table_directories,
    remove_needless_files,
    repair_definitions,
    repair_other_files,
)
from spanhouse_storage.engine.chdb_import import TEMPORARY_FILES
from spanhouse_storage.errors import StoreError
from spanhouse_storage.part_names import PartName, is_covered, parse_part_names
from spanhouse_storage.sql import identifier

type Select = Callable[[str], list[dict[str, Any]]]

# The stores of a process share one engine, which starts with the first and stops with the last.
_open_stores = Counter[Path]()


class Inspection:
    """Repairs the files that have no rows, before the engine starts. Methods block, and raise StoreError."""

    def __init__(self, engine: Path) -> None:
        self._engine = engine
        self._starts_engine = not _open_stores[engine]
        self._is_open = False
        self._inventory = Inventory([])
        self._names: dict[str, list[PartName]] = {}
        if self._starts_engine:
            try:
                for path in engine.glob(f"{TEMPORARY_FILES}/clickhouse-*"):  # of a process that was killed
                    shutil.rmtree(path, ignore_errors=True)
                remove_needless_files(engine)
                restore_links(engine)
                self._inventory = read_inventory(engine)
                repair_definitions(engine, self._inventory.definitions)
                repair_other_files(engine)
                self._names = list_part_names(engine)
            except OSError as error:
                raise StoreError(f"cannot open the embedded engine in {engine}: {error}") from error

    def find_damage(self, register: DamageRegister, select: Select, command: Callable[[str], None]) -> None:
        """Fill the register of a store that has just opened the engine."""
        entries = list(register.load())
        if self._starts_engine:
            for table, names in self._names.items():
                if len(_without_covered(names)) < len(names):  # the engine loads replaced parts in the background
                    command(f"SYSTEM WAIT LOADING PARTS {identifier(table)}")
            detached = {(row["table"], row["name"]) for row in select(detached_parts_sql())}
            active = {Part(**row) for row in select(ACTIVE_PARTS)} if entries else set()
            # Of a part that was lost in a crash, only the name and the rows are known.
            active |= {Part(part.table, part.name, part.rows) for part in active if self._was_added_after_stop(part)}
            entries = [updated for damage in entries if (updated := _update(damage, detached, active))]
            set_aside = list(self._set_aside(detached - {(each.part.table, each.directory) for each in entries}))
            missing = self._missing({(damage.part.table, damage.part.name) for damage in set_aside})
            # The report of an unreadable part ends when it is gone, so it cannot stand for a loss.
            reported = {(damage.part, damage.is_loss) for damage in entries if damage.state != "unreadable"}
            entries += [*set_aside, *(damage for damage in missing if (damage.part, damage.is_loss) not in reported)]
        register.replace(entries)
        with suppress(OSError):
            (self._engine / INVENTORY_FILE).unlink()
        self._inventory, self._names, self._is_open = Inventory([]), {}, True
        _open_stores[self._engine] += 1

    @contextmanager
    def closing(self, select: Select) -> Iterator[None]:
        """Take the inventory if the block, which closes a store, stops the engine."""
        parts = []
        if self._is_open:
            self._is_open = False
            _open_stores[self._engine] -= 1
            with suppress(StoreError):
                parts = [] if _open_stores[self._engine] else [Part(**row) for row in select(ACTIVE_PARTS)]
        yield
        if parts:
            with suppress(OSError):
                write_inventory(self._engine, parts)

    def _was_added_after_stop(self, part: Part) -> bool:
        """Tell a part that was copied back from a new one, to which the engine can give the name of a lost part."""
        names = self._inventory.names.get(part.table)
        return names is not None and not is_covered(part.name, names)

    def _set_aside(self, detached: Collection[tuple[str, str]]) -> Iterator[Damage]:
        known = {(part.table, part.name): part for part in self._inventory.parts}
        for table, directory in sorted(detached):
            name = name_of_detached(directory)
            part = known.get((table, name)) or Part(table, name, self._read_rows(table, f"detached/{directory}"))
            names = set(self._names.get(table, ()))
            others = names - set(parse_part_names(name_of_detached(each) for of, each in detached if of == table))
            # If it was set aside earlier, merges since then can make it look as if other parts had its rows.
            is_replaced = bool(names & set(parse_part_names([name]))) and self._has_rows(part, others)
            yield Damage(part, "replaced" if is_replaced else "set_aside", directory)

    def _missing(self, set_aside: Collection[tuple[str, str]]) -> Iterator[Damage]:
        for part in self._inventory.parts:
            names = self._names.get(part.table, [])
            if (part.table, part.name) not in set_aside and not is_covered(part.name, names):
                yield Damage(part, "replaced" if self._has_rows(part, names) else "missing")

    def _has_rows(self, part: Part, others: Collection[PartName]) -> bool:
        """Return whether other parts have replaced a part, or are all those from which it was merged."""
        if is_covered(part.name, others):
            return True
        (name,) = parse_part_names([part.name])
        sources = _without_covered([other for other in others if name.covers(other)])
        if sum(source.last - source.first + 1 for source in sources) == name.last - name.first + 1:
            return True
        # The partitions of a table share the numbers of blocks, so gaps are usual there.
        rows = sum(self._read_rows(part.table, str(source)) for source in sources)
        return name.partition != "all" and 0 < part.rows == rows

    def _read_rows(self, table: str, directory: str) -> int:
        try:
            return int((find_table_directories(self._engine)[table] / directory / "count.txt").read_bytes())
        except KeyError, OSError, ValueError:
            return 0


def _update(damage: Damage, detached: Collection[tuple[str, str]], active: Collection[Part]) -> Damage | None:
    """Return an earlier entry as it is now. A completed copy can bring a part back, and a backup has none set aside."""
    if damage.state == "unreadable":
        return damage
    is_loss = damage.is_loss and damage.part not in active
    if (damage.part.table, damage.directory) in detached:
        return damage if is_loss else replace(damage, state="replaced")
    return Damage(damage.part, "missing") if is_loss else None


def _without_covered(names: Collection[PartName]) -> list[PartName]:
    outermost: list[PartName] = []
    for name in sorted(names, key=lambda name: (name.partition, name.first, -name.last, -name.level, -name.mutation)):
        if not (outermost and outermost[-1].covers(name)):
            outermost.append(name)
    return outermost

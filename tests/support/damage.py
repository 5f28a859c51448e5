"""Damage to the files of a stopped engine."""

import os
import re
from pathlib import Path

from spanhouse_storage.part_names import parse_part_names

WAYS = ("cut", "zeroed", "emptied", "removed")


def damage(path: Path, way: str, position: float = 0.5) -> None:
    """Damage a file in one of the WAYS, from a share of its length on."""
    size = path.stat().st_size
    offset = int(size * position)
    if way == "removed":
        path.unlink()
    elif way == "zeroed":
        with path.open("r+b") as file:
            file.seek(offset)
            file.write(bytes(min(4096, size - offset)))
    else:
        os.truncate(path, offset if way == "cut" else 0)


def table_directory(engine: Path, table: str) -> Path:
    (definition,) = engine.glob(f"store/*/*/{table}.sql")
    uuid = re.search("UUID '(.+?)'", definition.read_text())[1]
    return engine / "store" / uuid[:3] / uuid


def active_parts(engine: Path, *tables: str) -> list[Path]:
    """Return the directories of the parts that no other has replaced, by partition and then from old to new."""
    parts = []
    for directory in (table_directory(engine, table) for table in tables):
        names = sorted(parse_part_names(path.name for path in directory.iterdir()))
        parts += [directory / str(name) for name in names if sum(other.covers(name) for other in names) == 1]
    return parts


def largest_file(part: Path) -> Path:
    return max(part.glob("*.bin"), key=lambda path: path.stat().st_size)

"""The files of the embedded engine's tables, except their parts. The engine cannot start if one is damaged.

Only the files of a stopped engine may be repaired. All functions raise OSError.
"""

import logging
import os
import re
from collections.abc import Collection, Mapping
from pathlib import Path

from spanhouse_runtime.durable_files import write_durably

from spanhouse_storage.damage.links import METADATA_LINK
from spanhouse_storage.errors import StoreError

logger = logging.getLogger(__name__)

_REMEDY = "restore a backup, or copy the file of this name from one"
_OF_FILE_MANAGERS = re.compile(r"\._.*|\.DS_Store|Thumbs\.db|desktop\.ini")
_DEDUPLICATION_LOG = re.compile(r"deduplication_log_\d+\.txt")
_UUID = re.compile(r"ATTACH TABLE _ UUID '([\w-]+)'")
_MOVE = re.compile(r"TO (DISK|VOLUME) 'default'")
_MUTATION = re.compile(rb"format version: \d+\ncreate time: [^\n\0]+\ncommands: [^\n\0]+\n(?:[^\n\0]+\n|tid: \(.*\))*")


def remove_needless_files(engine: Path) -> None:
    """Remove what file managers leave, because the engine stops or takes parts for damaged if it meets such files."""
    count = 0
    for parent, _, names in os.walk(engine):
        for name in names:
            # The engine does not sync the version of a part, and only fails if the file is there and empty.
            is_empty_version = name == "metadata_version.txt" and not Path(parent, name).stat().st_size
            if is_empty_version or _OF_FILE_MANAGERS.fullmatch(name):
                Path(parent, name).unlink()
                count += 1
    if count:
        logger.warning("removed %d empty or foreign files, such as .DS_Store, from %s", count, engine)


def read_definitions(engine: Path) -> dict[str, str]:
    """Return the SQL of all tables and views by their names."""
    return {path.stem: path.read_text("utf-8", "replace") for path in (engine / METADATA_LINK).glob("*.sql")}


def repair_definitions(engine: Path, copies: Mapping[str, str]) -> None:
    """Replace the definitions that are missing, cut or overwritten. Raises StoreError for one without a copy."""
    definitions = read_definitions(engine)
    for table in sorted({*definitions, *copies}):
        text, copy, path = definitions.get(table, ""), copies.get(table, ""), engine / METADATA_LINK / f"{table}.sql"
        is_cut = not text.endswith("\n") or (text != copy and copy.startswith(text))
        if is_cut or "\0" in text or "\ufffd" in text:
            if not copy:
                raise StoreError(f"the definition of a table in {path} is damaged; {_REMEDY}")
            write_durably(path, [copy.encode()])
            logger.warning("%s was damaged or missing, and is restored from its copy", path)
        elif _MOVE.search(text):  # since 26.12, the engine has another name for its only disk, and would not start
            write_durably(path, [_MOVE.sub(r"TO \1 IF EXISTS 'default'", text).encode()])


def require_definitions(engine: Path, tables: Collection[str]) -> None:
    """Raise StoreError if a table or view is missing, which the engine does not notice."""
    for table in sorted(tables):
        if not (path := engine / METADATA_LINK / f"{table}.sql").exists():
            raise StoreError(f"the definition of a table, {path}, is missing; {_REMEDY}")


def find_table_directories(engine: Path) -> dict[str, Path]:
    uuids = {table: match[1] for table, text in read_definitions(engine).items() if (match := _UUID.match(text))}
    return {table: engine / "store" / uuid[:3] / uuid for table, uuid in uuids.items()}


def repair_other_files(engine: Path) -> None:
    """Replace or remove damaged numbers and records of mutations. Raises StoreError for an unknown file."""
    for path in engine.glob("store/*/*/deduplication_logs/*"):
        if not _DEDUPLICATION_LOG.fullmatch(path.name):
            raise StoreError(f"{path} does not belong to the engine, which cannot start with it; move it away")
    for path in (*engine.glob("store/*/*/format_version.txt"), *engine.glob("shadow/increment.txt")):
        if not path.read_bytes().strip().isdigit():
            write_durably(path, [b"1"])
            logger.warning("%s was damaged, and is restored", path)
    for path in engine.glob("store/*/*/mutation_*.txt"):
        if not _MUTATION.fullmatch(path.read_bytes()):
            path.unlink()
            logger.warning("removed the damaged file %s; if a deletion was interrupted, repeat it", path)

"""The symbolic links of the embedded engine, which many tools omit or follow when they copy a directory.

Without `metadata/default`, the engine creates an empty database beside the existing one.
"""

import logging
import shutil
from pathlib import Path

from spanhouse_storage.errors import StoreError

logger = logging.getLogger(__name__)

METADATA_LINK = "metadata/default"
TABLE_LINKS = "data/default"


def find_databases(engine: Path) -> list[Path]:
    """Return the directories with the definitions of tables."""
    return sorted({path.parent for path in engine.glob("store/*/*/*.sql")})


def restore_links(engine: Path) -> None:
    """Make the engine find its database. Raises StoreError if that is not certain, and OSError."""
    link, databases = engine / METADATA_LINK, find_databases(engine)
    if link.is_symlink() and link.resolve() in [database.resolve() for database in databases]:
        for database in databases:
            if not database.samefile(link):
                logger.warning("%s is a second database, which no query, retention or deletion reaches", database)
        return
    if len(databases) > 1:
        names = " and ".join(str(database.relative_to(engine)) for database in databases)
        raise StoreError(f"{link} must be a symbolic link to one of the databases {names}; copy it with `cp -a`")
    if not databases:
        if any(engine.glob("store/*/*/*/checksums.txt")) or any(link.glob("*.sql")):
            raise StoreError(f"{engine} has data, but store/ lacks the definitions of its tables; copy it completely")
        return
    _remove_copies(engine, [link, *engine.glob(f"{TABLE_LINKS}/*")])
    link.parent.mkdir(exist_ok=True)
    link.symlink_to(".." / databases[0].relative_to(engine))
    logger.warning("restored the symbolic link %s, which a copy of the directory has lost", link)


def _remove_copies(engine: Path, links: list[Path]) -> None:
    """Remove what a tool has put in the place of links. The copies would keep deleted and expired data."""
    copies = [path for path in links if path.is_dir() and not path.is_symlink()]
    originals = {file for directory in engine.glob("store/*/*") for file in _list_sizes(directory)} if copies else set()
    for copy in copies:
        if lacking := _list_sizes(copy) - originals:
            raise StoreError(
                f"{copy} should be a symbolic link, and its file {min(lacking)[0]} is not in {engine / 'store'}; copy "
                "the stopped data directory again with `cp -a` or `rsync -a`"
            )
    for path in reversed(links):  # the first one comes last, so that the next start repeats an interrupted removal
        if path in copies:
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)


def _list_sizes(directory: Path) -> set[tuple[Path, int]]:
    return {(path.relative_to(directory), path.stat().st_size) for path in directory.rglob("*") if path.is_file()}

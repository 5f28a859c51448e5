"""Damaged parts in a deletion. They cannot be searched, so any of them may have the selected data."""

from spanhouse_query.http_api.problems import conflict
from spanhouse_storage import Store
from spanhouse_storage.damage.parts import Damage
from spanhouse_storage.damage.server_parts import read_server_damage
from spanhouse_storage.deletion.mutations import Mutations
from spanhouse_storage.deletion.selection import NOTHING, Selection
from spanhouse_storage.tables import DELETIONS, Deletion


async def find_damaged_parts(store: Store, mutations: Mutations, *, may_remove: bool) -> tuple[list[Damage], list[str]]:
    """Return the parts that a deletion removes, and a note for each part. Raises Problem while one is unreadable.

    may_remove: whether the client may delete the data of all tenants.
    """
    if not store.is_embedded:
        await read_server_damage(store, mutations.pool)
    removable, notes, unchanged = [], [], _unchanged_tables(mutations.selection)
    for damage in store.damage.entries:
        name = f"part {damage.part.name} of the table {damage.part.table}"
        if damage.part.table in unchanged or not damage.has_files:
            continue
        if damage.state == "unreadable":
            raise conflict(f"the {name} cannot be read; run `spanhouse verify --repair`, and repeat the deletion")
        # On a server, an operator may have detached an intact part.
        if may_remove and store.is_embedded:
            removable.append(damage)
            notes.append(f"The {name} is set aside and cannot be searched, so its files are deleted completely.")
        else:
            notes.append(f"The {name} is set aside and may have such data; `spanhouse verify --discard` removes it.")
    return removable, notes


def _unchanged_tables(selection: Selection) -> set[str]:
    kinds = [Deletion.NOTHING]
    if not selection.is_everything:
        kinds.append(Deletion.COUNTS)
        if not selection.service:
            kinds += [Deletion.SERIES, Deletion.NAMES] if selection.names == NOTHING else [Deletion.SERIES]
    tables = {table for kind in kinds for table in DELETIONS[kind]}
    if selection.alert_labels == NOTHING:
        tables.add("alert_acts")
    if not (selection.is_everything or selection.service):
        tables.add("rollups_sent")
    return tables if selection.addresses == NOTHING else tables - {"metric_series"}

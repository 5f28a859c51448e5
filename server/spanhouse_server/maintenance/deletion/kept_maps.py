"""The maps in the copies of kept traces, which outlive their rows in `attribute_keys`.

`order.customer.id` may be a path into a map if a copy has an attribute `order` or `order.customer`.
"""

from spanhouse_query.filters.ast import Attribute, Node, names_in
from spanhouse_query.filters.compile import ATTRIBUTE_MAPS
from spanhouse_query.filters.nested_values import parent_keys
from spanhouse_query.store_access.reader import Reader

from spanhouse_server.maintenance.deletion.filters import SUBJECTS

# The table of each signal, and SQL for the lists of maps in a row.
_COPIES = {
    "traces": ("important_spans", ["[attributes]", *(maps for maps, _ in ATTRIBUTE_MAPS.values())]),
    "logs": ("important_logs", ["[attributes]", ATTRIBUTE_MAPS["instrumentation"][0]]),
}


async def find_paths_in_copies(reader: Reader, signal: str, node: Node) -> set[Attribute]:
    """Return the attributes of a filter that may be paths into the maps of copies. Raises StoreError."""
    keys = {name.key for name in names_in(node) if isinstance(name, Attribute)}
    if not (parents := [parent for key in keys for parent in parent_keys(key)]):
        return set()
    table, lists = _COPIES[signal]
    has_parent = " OR ".join(f"arrayExists(m -> mapContains(m, parent), {maps})" for maps in lists)
    sql = f"""
SELECT DISTINCT parent FROM {table} ARRAY JOIN {{parents:Array(String)}} AS parent
WHERE tenant = {{tenant:String}} AND ({has_parent})
"""
    stored_parents = {row["parent"] for row in await reader.rows(sql, parents=parents)}
    paths = (key for key in keys if not stored_parents.isdisjoint(parent_keys(key)))
    return {Attribute(scope, key) for key in paths for scope in SUBJECTS[signal].scopes}

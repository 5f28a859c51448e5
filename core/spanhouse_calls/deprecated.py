"""Names that Spanhouse 0.1 exported and no longer uses, to be removed in the next incompatible release."""

from base64 import b64encode
from collections.abc import Sequence

from spanhouse_storage.rows import native
from spanhouse_storage.sql import literal

from spanhouse_calls.edges import NO_EDGES, EdgeTable
from spanhouse_calls.rollup_tables import EDGE_COLUMNS, encode_columns


def edges_sql(several: Sequence[EdgeTable], *, by_minute: bool = True) -> str:
    """Return an SQL subquery that yields the given edges of the service map as rows.

    The columns are those of the table service_edges_1m, or of service_edges_1h if `by_minute` is False.
    The database user needs the privilege CREATE TEMPORARY TABLE. Use the methods of `EdgeTable` instead.
    """
    types = dict(EDGE_COLUMNS)
    if not by_minute:
        types |= dict.fromkeys(("first", "last"), "Tuple(minute UInt64, trace_id FixedString(16))")
    rows = b"".join(
        native(len(edges), encode_columns(edges.with_unique_buckets(), types)) for edges in (*several, NO_EDGES)
    )
    structure = literal(", ".join(f"{name} {kind}" for name, kind in types.items()))
    columns = ", ".join(name for name in types if name != "minute")
    return f"""
SELECT toDateTime(e.minute, 'UTC') AS minute, {columns}
FROM format(Native, {structure}, base64Decode('{b64encode(rows).decode()}')) AS e"""

"""Queries without a condition on the tenant, and rows of two tenants for them."""

# Without these values, rows would expire at once, or be missing in a view.
VALUES = {"rejects": {"received_at": "now()"}} | {
    f"service_edges_{tier}": {"stamp": "1"} for tier in ("1m", "1h", "1d")
}
TABLES = """
SELECT t.name AS name, t.engine AS engine, c.name AS column
FROM system.tables AS t
LEFT JOIN (SELECT table, name FROM system.columns WHERE database = {database:String} AND name ILIKE 'tenant') AS c
    ON t.name = c.table
WHERE t.database = {database:String} AND t.engine NOT IN ('Null', 'MaterializedView')
"""
SHAPES = (
    "SELECT toString(tenant) FROM resources FINAL",
    "SELECT toString(tenant) FROM spans_v2 PREWHERE name = ''",
    "SELECT if(count() = 1, 'own', 'all') FROM spans_v2 PREWHERE tenant != '' AND name = ''",
    "SELECT if(count() = 1, 'own', 'all') FROM spans_v2",
    "SELECT toString(tenant) FROM spans_v2 UNION ALL SELECT toString(tenant) FROM trace_index",
    "(SELECT toString(tenant) FROM spans_v2 LIMIT 9) UNION ALL (SELECT toString(tenant) FROM trace_index LIMIT 9)",
    "SELECT arrayJoin((SELECT groupArray(toString(tenant)) FROM all_spans))",
    "SELECT arrayJoin(['own', 'other']) AS name WHERE name IN (SELECT tenant FROM all_spans)",
    "WITH recent AS (SELECT tenant FROM spans_v2) SELECT toString(r.tenant) FROM recent CROSS JOIN resources AS r",
    "SELECT toString(s.tenant) FROM spans_v2 AS s WHERE (SELECT 'own' AS tenant) = 'own'",
    "SELECT toString(s.tenant) FROM (SELECT 'own' AS x, * FROM spans_v2 SETTINGS max_threads = 1) AS s",
    "SELECT if(count() = 0, 'own', 'all') FROM spans_v2 WHERE name || 'other' IN (SELECT tenant FROM all_spans)",
    "SELECT if(count() = 0, 'own', 'all') FROM spans_v2 WHERE name || 'other' IN (SELECT tenant FROM documents)",
    "SELECT toString(r.tenant) FROM spans_v2 AS s INNER JOIN resources AS r ON s.resource_id = r.id",
    """SELECT if(count() = 0, 'own', 'all') FROM spans_v2 WHERE name || 'other' IN (
        WITH RECURSIVE r AS (SELECT toString(tenant) AS t FROM all_spans UNION ALL SELECT t FROM r WHERE false)
        SELECT t FROM r)""",
)


def insert_rows(database, tables, command):
    """Give each table a row of the tenants `own` and `other`. tables: rows of TABLES. command: runs a statement."""
    for name in [table["name"] for table in tables if table["column"] and table["engine"].endswith("MergeTree")]:
        values = {"tenant": "arrayJoin(['own', 'other'])", **VALUES.get(name, {})}
        rows = f"SELECT {', '.join(values.values())} SETTINGS optimize_on_insert = 0"
        command(f"INSERT INTO {database}.{name} ({', '.join(values)}) {rows}")


async def assert_only_own_rows_are_read(store, settings=None):
    async def read(sql, tenant):
        result = await store.queries.rows(sql, {}, tenant, settings=settings)
        return {value for row in result.rows for value in row.values()}

    for table in [table for table in store.rows(TABLES, {"database": store.layout.database}) if table["column"]]:
        sql = f"SELECT toString({table['column']}) FROM {table['name']}"
        if "other" in await read(sql, None):
            assert await read(sql, "own") == {"own"}, sql
        else:  # these views select series by their type
            assert table["name"].startswith("otel_metrics_"), sql
    for sql in SHAPES:
        assert await read(sql, None) != {"own"}, sql
        assert await read(sql, "own") == {"own"}, sql
        text = await store.queries.raw(sql, {}, "own", output="TSV", settings=settings)
        assert set(text.split()) == {b"own"}, sql
    assert await read(SHAPES[0], "own' OR 'a' != '\\") == set()

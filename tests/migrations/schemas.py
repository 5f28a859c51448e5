"""The schema of a store in a form that can be compared."""

import re

_OBJECTS = """
SELECT concat(if(database = currentDatabase(), '', 'shard.'), name) AS object, engine, partition_key, sorting_key,
    primary_key, as_select, extract(engine_full, ' SETTINGS (.*)') AS settings,
    extract(
        replaceRegexpOne(create_table_query, ', CONSTRAINT .*?(, PROJECTION|\\) ENGINE)', '\\\\1'),
        ', ((?:INDEX|PROJECTION) .*?)\\) ENGINE') AS indexes
FROM system.tables WHERE database IN (currentDatabase(), {shard_database:String})
"""
_COLUMNS = """
SELECT concat(if(database = currentDatabase(), '', 'shard.'), table) AS object, name, type, compression_codec,
    default_expression
FROM system.columns WHERE database IN (currentDatabase(), {shard_database:String}) ORDER BY object, position
"""
# Spans of earlier releases get these columns from defaults, so that the migration need not rewrite them.
_MIGRATED_COLUMNS = {"request", "client_error"}
_RETENTION_SETTING = re.compile("materialize_ttl_recalculate_only")


def describe_schema(store):
    """Return the properties of each table and view, apart from its retention and the constraints of an upgrade."""
    parameters = {"shard_database": store.layout.shard_database}
    objects = {row.pop("object"): row | {"columns": []} for row in store.rows(_OBJECTS, parameters)}
    for table in objects.values():
        table["settings"] = {each for each in table["settings"].split(", ") if not _RETENTION_SETTING.match(each)}
    for column in store.rows(_COLUMNS, parameters):
        if column["name"] in _MIGRATED_COLUMNS:
            del column["default_expression"]
        objects[column.pop("object")]["columns"].append(column)
    return objects

"""Stores of release 0.6.0, and the table of spans as release 0.5.0 created it."""

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.support.spans import segment

STABLE_KEY = "toDateTime(toStartOfInterval(ts, toIntervalSecond(10)))"
FORMER_KEY = "toStartOfInterval(ts, toIntervalSecond(10))"
DEFINITION = "SELECT create_table_query AS sql FROM system.tables WHERE database = '{}' AND name = '{}'"

_WRITE = """
import sys
from pathlib import Path
from spanhouse_storage import EmbeddedConfig, ServerConfig, StoreConfig, migrate, open_store

place, database, *segments = sys.argv[1:]
engine = ServerConfig(url=place, database=database) if "://" in place else EmbeddedConfig(path=Path(place))
store = open_store(StoreConfig(engine=engine), create_database=True)
migrate(store)
for path in segments:
    store.insert_segment(Path(path), path)
store.close()
"""
_SPANS = """
INSERT INTO {table} (tenant, ts, arrived, service, name, trace_id, span_id, attributes)
SELECT 'default', now() - toIntervalDay(number % {days}), now64(9), 'cart', if(number % 2, 'public', 'private'),
    randomFixedString(16), randomFixedString(8), map('body', randomPrintableASCII({size}))
FROM numbers({spans})
"""


def write_earlier_store(source, place, *requests, database="default"):
    """Let a release create its schema and store requests with spans. place: a server's URL, or an engine's path."""
    with TemporaryDirectory() as directory:
        paths = [Path(directory, str(number)) for number in range(len(requests))]
        for path, request in zip(paths, requests, strict=True):
            path.write_bytes(segment([request.SerializeToString()]))
        command = [sys.executable, "-c", _WRITE, place, database, *paths]
        subprocess.run(command, env=os.environ | {"PYTHONPATH": source}, cwd=directory, check=True)


def insert_spans(store, spans, *, days=1, size=0, table="spans_v2"):
    """Store the spans of one segment, half of which are named `public`. size: the bytes of an attribute."""
    store.command(_SPANS.format(table=table, spans=spans, days=days, size=size))


def read_definition(store, table="spans_v2"):
    rows = store.rows(DEFINITION.format(store.layout.shard_database, table))
    return rows[0]["sql"] if rows else None


def with_former_key(definition):
    """Return a statement that replaces the empty table. definition: its CREATE statement."""
    assert STABLE_KEY in definition
    return definition.replace("CREATE TABLE", "CREATE OR REPLACE TABLE").replace(STABLE_KEY, FORMER_KEY)


def use_former_key(store):
    store.command(with_former_key(read_definition(store)))

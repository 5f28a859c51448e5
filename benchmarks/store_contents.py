"""`python -m benchmarks.store_contents DIRECTORY [--merge]`: print the spans and table sizes of a store as JSON.

Runs in its own process because the embedded engine stays open in the process that opened it.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import asdict, dataclass
from pathlib import Path

from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, open_store

from benchmarks.load.templates import Fingerprint

_TABLES = "SELECT name FROM system.tables WHERE database = currentDatabase() AND engine LIKE '%MergeTree'"
_TABLE_SIZES = """
SELECT table, sum(bytes_on_disk) AS bytes FROM system.parts
WHERE active AND database = currentDatabase() GROUP BY table HAVING bytes > 0 ORDER BY bytes DESC
"""
_SPANS = """
SELECT count() AS spans, toString(groupBitXor(reinterpretAsUInt64(span_id))) AS xor,
    toString(sum(reinterpretAsUInt64(span_id))) AS sum
FROM spans_v2
WHERE tenant != '_spanhouse'
"""


@dataclass(frozen=True)
class StoreContents:
    """The fingerprint of the received spans, the size of the tables in bytes, and the number of log records."""

    fingerprint: Fingerprint
    table_sizes: dict[str, int]
    records: int

    @property
    def bytes_per_span(self) -> float:
        return sum(self.table_sizes.values()) / max(1, self.fingerprint.spans)


def read_store(directory: Path, *, merge: bool = False, source: str = "") -> StoreContents:
    """Return the contents of a stopped Spanhouse's data directory.

    merge: merge all parts first. source: the PYTHONPATH of the version that wrote it.
    """
    variables = {**os.environ, "PYTHONPATH": source} if source else None
    command = [sys.executable, "-m", "benchmarks.store_contents", str(directory), *["--merge"] * merge]
    contents = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE, env=variables).stdout)
    return StoreContents(Fingerprint(*contents["fingerprint"]), contents["table_sizes"], contents["records"])


def read_fingerprint(store: Store) -> Fingerprint:
    row = store.rows(_SPANS)[0]
    return Fingerprint(int(row["spans"]), int(row["xor"]), int(row["sum"]))


def merge_parts(store: Store) -> None:
    for row in store.rows(_TABLES):
        store.command(f"OPTIMIZE TABLE `{row['name']}` FINAL")


def main() -> None:
    store = open_store(StoreConfig(engine=EmbeddedConfig(path=Path(sys.argv[1]) / "engine")))
    try:
        if "--merge" in sys.argv:
            merge_parts(store)
        sizes = {str(row["table"]): int(row["bytes"]) for row in store.rows(_TABLE_SIZES)}
        records = store.rows("SELECT count() AS n FROM logs")[0]["n"] if "logs" in sizes else 0
        contents = StoreContents(read_fingerprint(store), sizes, records)
    finally:
        store.close()
    print(json.dumps(asdict(contents)))


if __name__ == "__main__":
    main()

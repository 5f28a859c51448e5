"""A count of the rows that the embedded engine reads."""

from collections import Counter

import pytest
from spanhouse_storage.engine import embedded


@pytest.fixture
def rows_read(monkeypatch):
    """Return the rows that the engine reads, by statement. This counts in stores that are opened afterwards."""
    counts, fix_client = Counter(), embedded.fix_failed_queries

    def count_rows(client):
        fix_client(client)
        run_query = client._backend._query_locked

        def run_and_count(sql, *arguments, **options):
            result = run_query(sql, *arguments, **options)
            text = sql if isinstance(sql, str) else sql.decode(errors="replace")
            counts[" ".join(text.split("SETTINGS")[0].split())] += result.storage_rows_read()
            return result

        client._backend._query_locked = run_and_count

    monkeypatch.setattr(embedded, "fix_failed_queries", count_rows)
    return counts

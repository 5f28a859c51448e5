"""The rows that a segment of metrics adds to each table, in a form that can be compared."""

import secrets

from spanhouse_storage import METRICS
from spanhouse_storage.ingest.frame import encode_frame

from tests.native.records import read_rows

POINT_TABLES = ("metric_numbers", "metric_histograms", "metric_exponential_histograms", "metric_summaries")
_COLUMNS = {
    **dict.fromkeys(POINT_TABLES, "* EXCEPT tenant"),
    "metric_numbers": "* EXCEPT tenant, reinterpretAsUInt64(value) AS bits",  # which tell NaNs apart
    "metric_series FINAL": "* EXCEPT (tenant, last_point)",  # the records would only have its upper bound
    "metric_arrivals FINAL": "until, arrived > now() - INTERVAL 1 HOUR AS is_recent",
    "resources FINAL": "* EXCEPT tenant",
}


def store_requests(store, directory, tenant, requests, received_at):
    path = directory / secrets.token_hex(8)
    bodies = [request.SerializeToString() for request in requests]
    path.write_bytes(b"".join(encode_frame(tenant, received_at + n * 10**6, body) for n, body in enumerate(bodies)))
    store.insert_segment(path, path.name, METRICS)


def read_tables(store, tenant):
    return {
        table.split()[0]: read_rows(store, f"SELECT {columns} FROM {table} WHERE tenant = {{tenant:String}}", tenant)
        for table, columns in _COLUMNS.items()
    }

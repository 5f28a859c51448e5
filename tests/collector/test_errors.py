"""docs/reference/ingest.md lists every error and encoding."""

import re
from pathlib import Path

from spanhouse_collector.errors import ERROR_STATUS
from spanhouse_collector.transports.decompression import ENCODINGS

DOCUMENT = (Path(__file__).parents[2] / "docs/reference/ingest.md").read_text("utf-8")
ROW = re.compile(r"^\| [^|]+ \| (\d{3})[^|]* \| `([A-Z_]+)`[^|]* \| `([a-z_]+)` \|", re.MULTILINE)


def test_documentation_lists_all_errors():
    errors = {(str(status.http.value), status.grpc.name, status.outcome) for status in ERROR_STATUS.values()}
    assert set(ROW.findall(DOCUMENT)) == errors


def test_documentation_lists_all_encodings():
    assert f"| none, {', '.join(ENCODINGS[1:])} (`Content-Encoding`) |" in DOCUMENT

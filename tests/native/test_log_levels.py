"""The levels that the native module finds in lines of text."""

import pytest

from tests.storage.level_examples import LINES, NATIVE_LINES
from tests.support.logs import logs_request, record, store_logs

pytestmark = pytest.mark.slow


def test_levels_are_found_in_headers_and_for_stack_traces(embedded):
    expected = {text: level for lines in (LINES, NATIVE_LINES) for level, texts in lines.items() for text in texts}
    store_logs(embedded, logs_request({"web": list(map(record, expected))}), tenant="native-levels")

    rows = embedded.rows("SELECT severity FROM logs WHERE tenant = 'native-levels' ORDER BY position")

    assert dict(zip(expected, (row["severity"] for row in rows), strict=True)) == expected

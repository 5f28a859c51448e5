import shutil

import pytest

from tests.storage.repeated_inserts import SPANS, count_spans, insert_same_segment

pytestmark = pytest.mark.slow


def test_only_missing_parts_are_inserted_again(tmp_path, embedded_stores):
    engine = tmp_path / "engine"
    with embedded_stores.open(engine) as store:
        insert_same_segment(store, tmp_path)
        expected = count_spans(store)
    assert expected[0] == SPANS
    for table in ("spans_v2", "red_1m"):
        (part,) = (engine / "data/default" / table).glob("*_1_1_0")
        shutil.rmtree(part)
    with embedded_stores.reopen(engine) as store:
        insert_same_segment(store, tmp_path)
        assert count_spans(store) == expected

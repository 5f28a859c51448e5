import pytest

pytestmark = pytest.mark.slow


def test_condition_with_or_on_two_indexes_finds_all_rows(empty_store):
    empty_store.command(
        "CREATE TABLE orders (id UInt32, state Enum8('new' = 1, 'paid' = 2), INDEX ids id TYPE minmax, "
        "INDEX states state TYPE minmax) ENGINE = MergeTree ORDER BY tuple()"
    )
    empty_store.command("INSERT INTO orders SELECT number, 'new' FROM numbers(2)")

    rows = empty_store.rows("SELECT id FROM orders WHERE toString(state) < 'z' AND (false OR id != 7) ORDER BY id")

    assert rows == [{"id": 0}, {"id": 1}]

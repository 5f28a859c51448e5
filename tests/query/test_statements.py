from spanhouse_query.filters import parse
from spanhouse_query.filters.compile import StoredAttributes, compile_filter


def test_every_value_of_a_filter_is_bound():
    text = (
        'service = "value1" and (span."value2" in ("value3", 44444) or not value5 =~ "value6") and duration > 77777ns'
    )

    condition = compile_filter(parse(text), StoredAttributes({"value5"}))

    assert [
        number for number in range(1, 8) if f"value{number}" in condition.sql or str(number) * 5 in condition.sql
    ] == []
    assert list(condition.parameters) == [f"q{number}" for number in range(7)]

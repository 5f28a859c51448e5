from spanhouse_query.metrics.queries.grouping import parse_grouping
from spanhouse_query.metrics.queries.series_selection import series_sql


def test_attribute_names_are_parameters():
    hostile = parse_grouping('point."\'; DROP TABLE x"')
    assert "DROP" not in series_sql("", hostile)
    assert hostile.parameters == {"group_0": "'; DROP TABLE x"}

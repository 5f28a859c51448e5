"""PromQL selectors of computed metrics, as conditions for SQL and for the labels of series."""

from collections.abc import Mapping, Sequence

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.qualified_names import may_be_qualified

from spanhouse_query.metrics.clickhouse.matchers import OPERATORS, filter_values, pattern_of
from spanhouse_query.metrics.from_spans.former_names import add_current_names
from spanhouse_query.metrics.series.labels import Labels
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.service_map.peer_services import IS_UNANSWERED
from spanhouse_query.store_access.reader import Reader

# Databases are stored under other names than matchers know, and a host may become a service. These rows are filtered
# after reading.
_MAY_BE_RENAMED = {
    "client": may_be_qualified("client"),
    "server": f"server_type = 'database' OR {IS_UNANSWERED} OR {may_be_qualified('server')}",
}


async def select_labels(reader: Reader, labels: Sequence[Labels], alternatives: Alternatives) -> NDArray[np.bool_]:
    """Return for each label set whether it matches a PromQL selector.

    alternatives: lists of label matchers. A label set has to satisfy all matchers of at least one list.
    """
    is_selected = np.zeros(len(labels), bool)
    for matchers in await add_current_names(reader, alternatives):
        satisfies = np.ones(len(labels), bool)
        for matcher in matchers:
            values = [own.get(matcher.name, "") for own in labels]
            matching = await filter_values(reader, sorted(set(values)), [matcher])
            satisfies &= np.array([value in matching for value in values], bool)
        is_selected |= satisfies
    return is_selected


def build_condition(columns: Mapping[str, str], alternatives: Alternatives) -> tuple[str, dict[str, str]]:
    """Return an SQL condition for PromQL label matchers, and the parameters of the condition.

    columns: SQL expressions by label. Matchers on other labels are ignored, so the condition may select too many rows.
    """
    parameters: dict[str, str] = {}

    def compare(matcher: Matcher) -> str:
        name = f"matcher_{len(parameters)}"
        parameters[name] = pattern_of(matcher)
        condition = OPERATORS[matcher.operator].format(value=columns[matcher.name], bound=f"{{{name}:String}}")
        if matcher.name in _MAY_BE_RENAMED:
            condition += f" OR {_MAY_BE_RENAMED[matcher.name]}"
        return f"({condition})"

    conditions = [
        " AND ".join([compare(matcher) for matcher in matchers if matcher.name in columns]) or "true"
        for matchers in alternatives
    ]
    return f"({' OR '.join(conditions)})", parameters


def drop_empty(**labels: str) -> Labels:
    return {name: value for name, value in labels.items() if value}

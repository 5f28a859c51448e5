"""SQL for label filters with `ip()`, which in Loki keep each record that an earlier stage has given an error."""

from collections.abc import Sequence

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.statement import Statement


def has_ip_filter(condition: syntax.LabelFilter) -> bool:
    if isinstance(condition, syntax.Connective):
        return any(map(has_ip_filter, condition.operands))
    return isinstance(condition, syntax.IpFilter)


class IpFilterChain:
    """One condition for all these filters, which names each error once. With one for each, SQL grows quadratically."""

    def __init__(self, statement: Statement) -> None:
        self._statement = statement
        self._errors: list[str] = []
        self._branches: list[str] = []

    def require(self, passes: str, errors: Sequence[str]) -> None:
        """Require a condition of the records that have none of the errors."""
        if list(errors[: len(self._errors)]) != self._errors:  # a stage has dropped some, so a new chain begins
            self._errors, self._branches = [], []
        if self._branches:
            self._statement.conditions.remove(self._sql)
        self._branches += [f"{fails}, true" for fails in errors[len(self._errors) :]]
        self._branches.append(f"NOT ({passes}), false")
        self._errors = list(errors)
        self._statement.conditions.append(self._sql)

    @property
    def _sql(self) -> str:
        return f"multiIf({', '.join(self._branches)}, true)"

"""The unit in which rules plan and share their access to the store."""

from typing import NamedTuple

from spanhouse_query.interface.series import Grouping, Selector, WindowQuery


class Read(NamedTuple):
    """What an expression needs from the store for one selector."""

    selector: Selector
    query: WindowQuery
    grouping: Grouping | None

    def later(self, milliseconds: int) -> Read:
        query = self.query
        moved = WindowQuery(query.function, query.steps.offset(-milliseconds), query.window, query.parameters)
        return Read(self.selector, moved, self.grouping)

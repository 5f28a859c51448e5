"""The agreed states of all checks, from the results in the store."""

from __future__ import annotations

from collections.abc import Mapping

from spanhouse_monitors.agreement.state import CheckState
from spanhouse_monitors.condition import Condition


class Agreement:
    def __init__(self, catalogue: object, registry: object, queries: object) -> None:
        self.catalogue, self.registry, self.queries = catalogue, registry, queries

    async def states(self, tenant: str, now: int) -> Mapping[str, CheckState]:
        return {}

    async def step(self, tenant: str, now: int) -> list[Condition]:
        return []

    def reset(self) -> None:
        """Forget what only the leader knows."""

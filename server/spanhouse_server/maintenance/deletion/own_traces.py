"""Spanhouse's own traces, which quote deleted data if somebody has searched for it."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from opentelemetry import trace
from spanhouse_query.filters import SPAN
from spanhouse_query.filters.values import Bindings
from spanhouse_query.tracer import TENANT_ATTRIBUTE
from spanhouse_runtime.tenant import OWN_TENANT
from spanhouse_storage import QueryPool
from spanhouse_storage.deletion.mutations import OF_TENANT, Mutations
from spanhouse_storage.deletion.selection import Selection
from spanhouse_storage.tables import DELETIONS, Deletion

from spanhouse_server.maintenance.deletion.filters import contains_anywhere

type Texts = Sequence[Sequence[str | bytes]]
"""Alternatives, each with the texts or ids that it requires."""


async def find_own_traces(
    pool: QueryPool, tenant: str, texts: Texts, store_waiting_data: Callable[[], Awaitable[object]]
) -> Mutations | None:
    """Return the deletion of the spans that have some texts and belong to requests of a tenant, if there are any."""
    if tenant == OWN_TENANT or not texts:
        return None
    if flush := getattr(trace.get_tracer_provider(), "force_flush", None):  # only a process that traces itself has it
        await asyncio.to_thread(flush)
        await store_waiting_data()
    mutations = Mutations(pool, _select(tenant, texts))
    counts = [await mutations.count(table, condition) for table, condition in mutations.selection.items.items()]
    return mutations if any(counts) else None


def _select(tenant: str, texts: Texts) -> Selection:
    bind = Bindings("d")

    def contains(text: str | bytes) -> str:
        return contains_anywhere(SPAN, text.hex() if isinstance(text, bytes) else text, bind)

    has_texts = " OR ".join(" AND ".join(("true", *map(contains, required))) for required in texts)
    # A request that was refused has no tenant.
    is_request = f"{OF_TENANT} AND kind = 'server' AND attributes['{TENANT_ATTRIBUTE}'] IN ({bind(tenant)}, '')"
    traces = [f"SELECT trace_id FROM {table} WHERE {is_request}" for table in DELETIONS[Deletion.SPANS]]
    spans = f"({has_texts}) AND trace_id IN ({' UNION ALL '.join(traces)})"
    return Selection(tenant=OWN_TENANT, spans=spans, parameters=bind.parameters)

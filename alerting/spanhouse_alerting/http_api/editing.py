"""The decorator for handlers that change rules, objectives or receivers."""

from collections.abc import Awaitable, Callable
from functools import wraps

from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_alerting.service import Alerting

type _Handler[P, A] = Callable[[Alerting, RequestContext, P], Awaitable[A]]


def edits_configuration[P, A](handler: _Handler[P, A]) -> _Handler[P, A]:
    """In a group, run a handler only on a primary that has all earlier changes, and one at a time."""

    @wraps(handler)
    async def edit(alerting: Alerting, context: RequestContext, parameters: P) -> A:
        async with alerting.editing():
            return await handler(alerting, context, parameters)

    return edit

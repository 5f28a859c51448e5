"""The former names of the queues and databases in alerts, by which silences and routes still select them."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from spanhouse_query.interface.metric_sources import NODE_LABELS, list_renamings
from spanhouse_query.interface.tenant_data import TenantQueries

from spanhouse_alerting.evaluation.promql import QUERY_ERRORS
from spanhouse_alerting.records.alert import Alert, FormerName


async def add_former_names(queries: TenantQueries, now: int, alerts: Sequence[Alert]) -> Sequence[Alert]:
    """Return the alerts with their `former_names`. If these cannot be read, the alerts must not be lost."""
    if not any(label in alert.labels for alert in alerts for label in NODE_LABELS):
        return alerts
    try:
        with queries.context(now) as context:
            renamings = list_renamings(await context.reader.fetch_node_names())
    except QUERY_ERRORS:
        return alerts
    by_label: defaultdict[tuple[str, str | None], list[FormerName]] = defaultdict(list)
    for renaming in renamings:
        for label in NODE_LABELS:
            by_label[label, renaming.current].append(FormerName(label, renaming.former, renaming.is_split))

    def add(alert: Alert) -> Alert:
        names = tuple(name for label in NODE_LABELS for name in by_label[label, alert.labels.get(label)])
        return alert if names == alert.former_names else replace(alert, former_names=names)

    return list(map(add, alerts))

"""What a deletion removes from the data of a tenant."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from spanhouse_storage.tables import DELETIONS, Deletion

NOTHING = "false"
_SERVICE_LABELS = ("service", "service_name", "spanhouse_service")


@dataclass(frozen=True, slots=True, kw_only=True)
class Selection:
    """SQL conditions with the values of their placeholders. They can also use {tenant:String}.

    names: for a row of a rollup with `service_name`, `operation_name`, `request_name` and `other_names`.
    resources: for more resources to delete if no data uses them. quotes: for the text `quotes` of an alert or incident.
    alert_labels: for the text `alert_labels`, which has the labels and annotations of such a record as JSON.
    series: for a row of `metric_series`. addresses: for such a row of `FLOOD_METRIC`. exemplars: for the tuple `e`.
    service: the one whose metrics and rollups are deleted. is_everything: whether the tenant loses all its data.
    """

    tenant: str
    spans: str = NOTHING
    logs: str = NOTHING
    names: str = NOTHING
    resources: str = NOTHING
    quotes: str = NOTHING
    alert_labels: str = NOTHING
    series: str = NOTHING
    addresses: str = NOTHING
    exemplars: str = NOTHING
    parameters: Mapping[str, Any] = field(default_factory=dict)
    service: str | None = None
    is_everything: bool = False

    @classmethod
    def of_tenant(cls, tenant: str) -> Selection:
        return cls(
            tenant=tenant,
            spans="true",
            logs="true",
            names="true",
            quotes="true",
            alert_labels="true",
            is_everything=True,
        )

    @classmethod
    def of_service(cls, tenant: str, service: str) -> Selection:
        where = "service = {service:String}"
        return cls(
            tenant=tenant,
            spans=where,
            logs=where,
            resources=where,
            alert_labels="multiSearchAny(alert_labels, {labels:Array(String)})",
            parameters={"service": service, "labels": [f'"{name}":{json.dumps(service)}' for name in _SERVICE_LABELS]},
            service=service,
        )

    @classmethod
    def of_traces(cls, tenant: str, trace_ids: list[str]) -> Selection:
        where = "trace_id IN {trace_ids:Array(FixedString(16))}"
        return cls(tenant=tenant, spans=where, logs=where, parameters={"trace_ids": [*map(bytes.fromhex, trace_ids)]})

    @property
    def items(self) -> dict[str, str]:
        """The condition for each table of spans or log records that can have selected ones."""
        conditions = {Deletion.SPANS: self.spans, Deletion.LOGS: self.logs}
        return {table: where for kind, where in conditions.items() if where != NOTHING for table in DELETIONS[kind]}

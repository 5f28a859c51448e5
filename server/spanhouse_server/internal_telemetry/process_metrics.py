"""Prometheus metrics about the process, which all kinds of Spanhouse servers have."""

from __future__ import annotations

from prometheus_client import CollectorRegistry, ProcessCollector
from spanhouse_runtime.declared_metric import DeclaredMetrics, gauge


class ProcessMetrics(DeclaredMetrics):
    """The metric `spanhouse_build_info`, and the standard Prometheus metrics `process_...`."""

    build_info = gauge(
        "spanhouse_build_info", "", "1, with the running service and version as labels.", ("service", "version")
    )

    def __init__(self, registry: CollectorRegistry, *, service: str, version: str) -> None:
        super().__init__(registry)
        self.build_info.labels(service, version).set(1)
        ProcessCollector(registry=registry)

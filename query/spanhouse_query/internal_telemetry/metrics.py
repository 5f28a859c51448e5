"""Metrics of the query service. docs/reference/own-metrics.md is generated from these declarations."""

from prometheus_client import CollectorRegistry
from spanhouse_runtime.declared_metric import DeclaredMetrics, counter, gauge, histogram
from spanhouse_storage import Store

_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
_PROBLEMS = ("query-timeout", "query-too-large", "query-cancelled", "store-unavailable", "store-error")


class QueryMetrics(DeclaredMetrics):
    """Prometheus metrics of the query service. They can be added to a registry only once."""

    requests = counter(
        "spanhouse_query_requests_total",
        "requests",
        "Finished requests by route and HTTP status code. Requests over gRPC have the equivalent HTTP status.",
        ("route", "status"),
    )
    duration = histogram(
        "spanhouse_query_request_duration_seconds",
        "seconds",
        "Time from the arrival of a request to its response.",
        _SECONDS,
        ("route",),
    )
    running = gauge("spanhouse_query_requests_running", "requests", "Requests in progress.")
    abandoned = counter(
        "spanhouse_query_requests_abandoned_total",
        "requests",
        "Requests whose client disconnected before the response. Their queries are cancelled.",
        ("route",),
    )
    failures = counter(
        "spanhouse_query_requests_failed_total",
        "requests",
        "Requests with a failed query, by type of the error: query-timeout and query-too-large (exceeded limits), "
        "query-cancelled (the service is stopping), store-unavailable, store-error.",
        ("problem",),
    )
    busy_clients = gauge("spanhouse_query_clients_busy", "clients", "ClickHouse clients that run a query.")
    max_clients = gauge(
        "spanhouse_query_clients_limit", "clients", "Maximum number of ClickHouse clients (`query_clients`)."
    )
    queue_size = gauge("spanhouse_query_queue_size", "queries", "Queries that wait for a ClickHouse client.")

    def __init__(self, registry: CollectorRegistry, store: Store) -> None:
        super().__init__(registry)
        for problem in _PROBLEMS:
            self.failures.labels(problem)
        self.busy_clients.set_function(lambda: store.queries.busy)
        self.max_clients.set(store.queries.size)
        self.queue_size.set_function(lambda: store.queries.waiting)

    def count_failure(self, problem: str) -> None:
        """Count a request whose query failed. problem: type of the error, such as `query-timeout`."""
        self.failures.labels(problem).inc()

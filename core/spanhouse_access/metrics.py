"""Metrics of access control. docs/reference/own-metrics.md is generated from these declarations."""

from prometheus_client import CollectorRegistry
from spanhouse_runtime.declared_metric import DeclaredMetrics, counter

from spanhouse_access.errors import AccessError, Forbidden, TooManyAttempts, Unauthenticated

_REASONS = {Unauthenticated: "unauthenticated", Forbidden: "forbidden", TooManyAttempts: "throttled"}


class AccessMetrics(DeclaredMetrics):
    """Prometheus metrics of access control. They can be added to a registry only once."""

    sign_ins = counter(
        "spanhouse_access_sign_ins_total",
        "sign-ins",
        "Attempts to sign in, by method (password, token, provider) and outcome (allowed, refused).",
        ("method", "outcome"),
    )
    refusals = counter(
        "spanhouse_access_refusals_total",
        "requests",
        "Refused requests, by reason: unauthenticated (no valid credentials), forbidden (a role is missing, or a "
        "foreign page has sent the request), throttled (too many wrong passwords).",
        ("reason",),
    )

    def __init__(self, registry: CollectorRegistry) -> None:
        super().__init__(registry)
        # Without a series that begins at 0, `increase` would miss the first events.
        for method in ("password", "token", "provider"):
            for outcome in ("allowed", "refused"):
                self.sign_ins.labels(method, outcome)
        for reason in _REASONS.values():
            self.refusals.labels(reason)

    def count_refusal(self, error: AccessError) -> None:
        """Count an error if it refuses a client. Others, such as for an invalid name, are ignored."""
        if reason := _REASONS.get(type(error)):
            self.refusals.labels(reason).inc()

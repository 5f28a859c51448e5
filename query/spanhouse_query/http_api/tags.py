"""The tags that group the operations of the OpenAPI document. The manual has a page for each."""

import re

# The first pattern that matches the start of a route decides.
_PATTERNS = {
    "Services": "/api/v1/(services|environments|releases|instrumentation)",
    "Service map": "/api/v1/(service-map|edges|topology)",
    "Databases and queues": "/api/v1/(databases|statements|queues)",
    "Latency": "/api/v1/latency",
    "Logs": "/api/v1/(logs|traces/[^/]+/logs)",
    "Traces": "/api/v1/(traces|trace-file|important-traces|select|attributes|diff|repeated-steps)",
    "Errors": "/api/v1/errors",
    "Metrics": "/api/v1/metrics",
    "Analysis": "/api/v1/(analyze|sql|export|explain|insights/overview|weekly-report)",
    "Incidents": "/api/v1/incidents",
    "Alerts": "/api/v1/(alerts|slos|baselines|insights)",
    "Notifications": "/api/v1/(notifications|receivers)",
    "Checks": "/api/v1/(checks|locations)|/public",
    "Hosts": "/api/v1/(nodes|agents|enrolment-tokens|enrolled-hosts|fleet)",
    "Dashboards": "/api/v1/(dashboards|views|link-templates)",
    "Access": "/api/v1/(me|sign-in|sign-out|invitation|password|users|tokens|audit)|/sign-in",
    "Privacy": "/api/v1/(privacy|compliance|deletions)",
    "Jaeger": "/api(?!/v1/)",
    "Tempo": "/tempo",
    "Prometheus": "/prometheus",
    "Loki": "/loki",
    "Alertmanager": "/alertmanager",
    "Server": "",
}
TAGS = tuple(_PATTERNS)


def find_tag(route: str) -> str:
    return next(tag for tag, pattern in _PATTERNS.items() if re.match(f"(?:{pattern})(?:/|$)", route))

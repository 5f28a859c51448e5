"""An HTTP mesh: 24 services in four layers, eight spans a trace, eight attributes and about 320 bytes a span."""

from __future__ import annotations

from collections.abc import Sequence

from benchmarks.workloads.otlp import CLIENT, INTERNAL, SERVER, Attributes, Kind
from benchmarks.workloads.workload import MILLISECOND, WINDOW, GeneratedSpan, Workload

_LAYER_SIZES = (6, 6, 6, 6)
_ROUTES = ("/", "/items/{id}", "/cart", "/checkout", "/search")


def mesh(seed: int, spans: int, *, layer_sizes: Sequence[int] = _LAYER_SIZES, window: int = WINDOW) -> Workload:
    """Generate user requests that pass through all layers of services, and start within `window` nanoseconds."""
    workload = Workload(seed, instances=1)
    while len(workload.spans) < spans:
        _add_trace(workload, layer_sizes, window)
    return workload


def _add_trace(workload: Workload, layer_sizes: Sequence[int], window: int) -> None:
    gateway, start = _random_service(workload, layer_sizes, 0), workload.random.randrange(window)
    durations = sorted((workload.random_duration(20) for _ in range(2 * len(layer_sizes))), reverse=True)
    workload.expect_call("user", gateway)
    server = _add_span(workload, gateway, SERVER, None, start, durations[0])
    caller = _add_span(workload, gateway, INTERNAL, server, start + MILLISECOND, durations[1])
    for layer in range(1, len(layer_sizes)):
        service = _random_service(workload, layer_sizes, layer)
        client = _add_span(workload, caller.service, CLIENT, caller, caller.start + MILLISECOND, durations[2 * layer])
        caller = _add_span(workload, service, SERVER, client, client.start + MILLISECOND, durations[2 * layer + 1])
        workload.expect_call(client.service, service)


def _random_service(workload: Workload, layer_sizes: Sequence[int], layer: int) -> str:
    return f"layer{layer}-{workload.random.randrange(layer_sizes[layer])}"


def _add_span(
    workload: Workload, service: str, kind: Kind, parent: GeneratedSpan | None, start: int, duration: int
) -> GeneratedSpan:
    route = workload.random.choice(_ROUTES)
    error = "upstream failed" if workload.random.random() < 0.01 else ""
    attributes = http_attributes(workload, route, 500 if error else 200)
    return workload.add_span(
        service, f"GET {route}", kind, attributes, parent=parent, start=start, duration=duration, error=error
    )


def http_attributes(workload: Workload, route: str, status: int) -> Attributes:
    """Return the attributes that an HTTP instrumentation records."""
    return {
        "http.request.method": "GET",
        "http.route": route,
        "url.path": f"/items/{workload.random.randrange(10**6)}",
        "http.response.status_code": status,
        "server.address": "mesh.local",
        "server.port": 8080,
        "network.protocol.version": "1.1",
        "user_agent.original": "python-requests/2.32",
    }

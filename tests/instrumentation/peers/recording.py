"""Record the spans of several peers in one process, and derive the route of a message from them."""

from dataclasses import dataclass, field

from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from tests.support.reference_calls import reference


@dataclass
class Recording:
    """The spans of all peers. service: name of a common service; by default each peer is a service of its own."""

    service: str = ""
    exporter: InMemorySpanExporter = field(default_factory=InMemorySpanExporter)

    def create_provider(self, peer):
        names = {"service.name": self.service or peer, "service.instance.id": peer}
        provider = TracerProvider(resource=Resource(names), shutdown_on_exit=False)
        provider.add_span_processor(SimpleSpanProcessor(self.exporter))
        return provider

    @property
    def spans(self):
        return list(self.exporter.get_finished_spans())

    def find_spans(self, name):
        return [span for span in self.spans if span.name == name]

    def encode_spans(self):
        """Return the spans as OTLP messages, each with the name of its peer."""
        return [
            (group.resource.attributes[1].value.string_value, span)
            for group in encode_spans(self.spans).resource_spans
            for scope in group.scope_spans
            for span in scope.spans
        ]


def route(spans):
    """Return pairs of peers for the spans whose parent belongs to another peer."""
    by_id = {span.span_id: service for service, span in spans}
    pairs = ((by_id.get(span.parent_span_id, service), service) for service, span in spans)
    return {(parent, service) for parent, service in pairs if parent != service}


def service_map_calls(spans):
    """Return the number of calls by client and server, as the service map counts them."""
    return {(edge.client, edge.server): count for edge, count in reference(spans).calls.items()}


def attribute(span, name):
    return (span.attributes or {}).get(name)


def read_metrics(reader):
    data = reader.get_metrics_data()
    assert data is not None
    return {
        metric.name: metric.data.data_points
        for group in data.resource_metrics
        for scope in group.scope_metrics
        for metric in scope.metrics
    }


def count_messages(reader):
    return {
        point.attributes["spanhouse.hop.type"]: point.value
        for point in read_metrics(reader)["spanhouse.peers.messages"]
    }

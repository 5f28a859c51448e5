"""Storage of computed series, which PromQL then finds under exactly their names and labels."""

from collections.abc import Iterable, Iterator
from itertools import islice

from anyio import to_thread
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK, Gauge
from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_storage import Store
from spanhouse_storage.semantics.metric_units import RECORDED

from spanhouse_alerting.records.alert import Labels

type Sample = tuple[Labels, int, float | None]
"""Labels with `__name__`, time and value. None is a staleness marker, which ends the series at once."""

_MAX_POINTS = 50_000
# Without a service name, `job` and `instance` come from the labels. Series of an empty resource would not be cached,
# and any other attribute would create a series of `target_info`.
_RESOURCE = KeyValue(key="service.namespace", value=AnyValue(string_value="spanhouse"))


async def store_series(store: Store, tenant: str, samples: Iterable[Sample]) -> None:
    """Store samples as OTLP gauges. A sample that is stored twice counts once. Raises StoreError."""

    def insert() -> None:
        for request in _requests(iter(samples)):
            store.insert_metrics(tenant, request)

    await to_thread.run_sync(insert)


def _requests(samples: Iterator[Sample]) -> Iterator[bytes]:
    while batch := list(islice(samples, _MAX_POINTS)):
        request = ExportMetricsServiceRequest()
        resource_metrics = request.resource_metrics.add()
        resource_metrics.resource.attributes.append(_RESOURCE)
        metrics = resource_metrics.scope_metrics.add().metrics
        gauges: dict[str, Gauge] = {}
        for labels, at, value in batch:
            name = labels[METRIC_NAME]
            if name not in gauges:
                gauges[name] = metrics.add(name=name, unit=RECORDED).gauge
            point = gauges[name].data_points.add(time_unix_nano=int(at) * 1_000_000)
            for key, text in labels.items():
                if text and key != METRIC_NAME:
                    point.attributes.add(key=key).value.string_value = text
            if value is None:
                point.flags = DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK
            else:
                point.as_double = value
        yield request.SerializeToString()

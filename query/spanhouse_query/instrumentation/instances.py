"""The finding that several processes of a service send metrics with equal resources."""

from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.metrics.clickhouse.shared_resources import find_shared_resources
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

_TEXT = (
    "Several processes send metrics with equal resources, which have no service.instance.id of their own. Their "
    "gauges replace each other, equal deltas count once, and counters add up only if their start times differ."
)


async def find_missing_instance_ids(reader: Reader, window: TimeRange) -> list[Occurrence]:
    shared = await find_shared_resources(reader, window.end // MILLISECOND_NS)
    return [Occurrence("missing_instance_id", service, None, None, _TEXT, spans=0) for service in shared.services]

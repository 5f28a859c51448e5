"""PromQL queries at minutes relative to START, when the spans of the tests begin."""

from tests.support.clock import NOW
from tests.support.spans import SECOND

API = "/prometheus/api/v1"
MINUTE = 60 * SECOND
START = (NOW // MINUTE - 20) * MINUTE
"""A whole minute, unix nanoseconds, and not the last ones of a day, after which counters begin anew."""


def at(minutes):
    """Return a time in unix seconds."""
    return (START + round(minutes * MINUTE)) / SECOND


def query_instant(service, tenant, query, minutes):
    answer = service.get(f"{API}/query", {"query": query, "time": at(minutes)}, tenant=tenant)
    return answer["data"]["result"]


def query_numbers(service, tenant, query, minutes):
    """Return the values of an instant query by labels, without the metric name."""
    result = query_instant(service, tenant, query, minutes)
    return {
        tuple(sorted(pair for pair in series["metric"].items() if pair[0] != "__name__")): float(series["value"][1])
        for series in result
    }


def query_number(service, tenant, query, minutes):
    (value,) = query_numbers(service, tenant, query, minutes).values()
    return value


def query_range(service, tenant, query, minutes, step):
    parameters = {"query": query, "start": at(minutes[0]), "end": at(minutes[1]), "step": step}
    return service.get(f"{API}/query_range", parameters, tenant=tenant)["data"]["result"]

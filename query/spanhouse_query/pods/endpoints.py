"""The endpoint for the pods of a service."""

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import DAY_NS

from spanhouse_query.http_api.answers import Answer, Limit
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.pods.events import WarningEvent, read_warnings
from spanhouse_query.pods.pods import Pod, State, read_pods
from spanhouse_query.store_access.reader import Meta, RangeAnswer, format_range
from spanhouse_query.store_access.time_range import TimeRange


class PodsParameters(RangeParameters):
    service: str = Field(description="Name of the service.")
    limit: Limit = 1000


class PodsAnswer(Answer):
    """What Kubernetes reports about a service. Both lists are empty without such data."""

    pods: list[Pod] = Field(description="Those that have restarted first and those that are gone last, by state.")
    events: list[WarningEvent] = Field(description="The latest first.")
    range: RangeAnswer = Field(description="What was read: at most the last day of the time range.")
    meta: Meta


async def list_pods(context: RequestContext, parameters: PodsParameters) -> PodsAnswer:
    reader, limit = context.reader, parameters.limit
    # Rollups would not tell whether the last point of a series is current.
    time_range = TimeRange(max(parameters.range.start, parameters.range.end - DAY_NS), parameters.range.end)
    reader.note_expiry("points", time_range.start)
    reader.note_expiry("logs", time_range.start)
    pods = await read_pods(reader, time_range, parameters.service)
    events = await read_warnings(reader, time_range, parameters.service, pods, limit + 1)
    return PodsAnswer(
        pods=sorted(pods, key=_rank)[:limit],
        events=events[:limit],
        range=format_range(time_range),
        meta=await reader.meta(truncated=max(len(pods), len(events)) > limit),
    )


def _rank(pod: Pod) -> tuple[bool, bool, int, str]:
    has_restarted = any(container.recent_restarts for container in pod.containers)
    return pod.state == "gone", not has_restarted, literals(State).index(pod.state), pod.name


ENDPOINTS = [
    Endpoint(
        "GET /services/{service:path}/pods",
        list_pods,
        "Kubernetes pods of a service, and their warning events",
        Action.READ,
        signals=("metrics", "logs"),
        error_statuses=(),
    )
]

"""What an agent has last reported about itself and its checks. It is read for one agent at a time."""

from base64 import b64decode
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import orjson
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS

from spanhouse_monitors.nodes.agent import Agent

_ERRORS, _CHECK_READY = "spanhouse.agent.errors", "spanhouse.agent.check.ready"
_NO_TEXT = "a privacy rule has removed the text of the error"
_SERIES = """
SELECT series, metric, attributes['check.name'] AS name
FROM metric_series
WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND resource_id IN
(
    SELECT id
    FROM resources
    WHERE tenant = {tenant:String} AND service = 'spanhouse-agent'
        AND attributes['service.instance.id'] = {agent:String}
)
LIMIT 1 BY series
"""
_LAST_POINTS = f"""
SELECT metric, name, toUnixTimestamp64Milli(ts), value, arrayMap(a -> (a.key, base64Encode(a.value)), details)
FROM
(
    SELECT series, ts, value, exemplars[1].attributes AS details
    FROM metric_numbers
    WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND isFinite(value)
        AND ts >= fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
        AND ts <= fromUnixTimestamp64Milli({{until:Int64}}, 'UTC')
        AND series IN (SELECT series FROM ({_SERIES}))
) AS p
INNER JOIN ({_SERIES}) AS s USING series
ORDER BY ts DESC
LIMIT 1 BY metric, name
"""


class ReportedCheck(NamedTuple):
    """digest: of the definition that the agent has. problem: why it cannot run the check, or nothing."""

    digest: int
    problem: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AgentState:
    """The last state of an agent. Times are unix milliseconds. None is unknown, or has not happened."""

    runtime: str | None = None
    platform: str | None = None
    last_sync: int | None = None
    errors: int | None = None
    last_error: str | None = None
    last_error_at: int | None = None
    checks: dict[str, ReportedCheck] = field(default_factory=dict)


async def read_agent_state(reader: Reader, agent: Agent) -> AgentState:
    """Return the state around the last report of an agent. It is empty if the agent has reported none."""
    margin = agent.interval + MINUTE_MS
    window: dict[str, Any] = {"since": agent.last_report - margin, "until": agent.last_report + margin}
    lines = await reader.json_lines(_LAST_POINTS, metrics=[_ERRORS, _CHECK_READY], agent=agent.id, **window)
    points = list(map(orjson.loads, lines))
    summary = next((point for point in points if point[0] == _ERRORS), None)
    if summary is None:
        return AgentState()
    _, _, reported_at, errors, attributes = summary
    checks = {}
    for metric, name, at, is_ready, check_attributes in points:
        if metric == _CHECK_READY and at >= reported_at:  # each report has all checks, so the agent has lost the others
            check = _decode(check_attributes)
            problem = "" if is_ready else check["error.message"].string_value or _NO_TEXT
            checks[name] = ReportedCheck(check["check.digest"].int_value, problem)
    details = _decode(attributes)
    return AgentState(
        runtime=details["runtime"].string_value or None,
        platform=details["platform"].string_value or None,
        last_sync=details["sync.time"].int_value // MILLISECOND_NS or None,
        errors=int(errors),
        last_error=(details["error.message"].string_value or _NO_TEXT) if errors else None,
        last_error_at=details["error.time"].int_value // MILLISECOND_NS or None,
        checks=checks,
    )


def _decode(attributes: list[tuple[str, str]]) -> defaultdict[str, AnyValue]:
    return defaultdict(AnyValue, {key: AnyValue.FromString(b64decode(value)) for key, value in attributes})

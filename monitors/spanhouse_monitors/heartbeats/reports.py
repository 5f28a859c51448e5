"""The reports of jobs, as ordinary points with the time of their arrival."""

from collections import defaultdict
from collections.abc import Collection
from typing import NamedTuple

import orjson
import xxhash
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from spanhouse_query.interface.tenant_data import Reader

START, EXIT_CODE = "heartbeat.start", "heartbeat.exit_code"
STARTED = -1
"""The code of the report that a run has started."""
LOCATION = "job"
"""The only location of a heartbeat."""

_DESCRIPTIONS = {START: "1 when a job starts a run.", EXIT_CODE: "Exit code of a run of a job."}
_REPORTS = f"""
SELECT name, at, if(metric = '{START}', {STARTED}, toInt32(value)), run
FROM
(
    SELECT metric, series, toUnixTimestamp64Milli(ts) AS at, value, lower(hex(exemplars[1].span_id)) AS run
    FROM metric_numbers
    WHERE tenant = {{tenant:String}} AND metric IN {(START, EXIT_CODE)} AND value BETWEEN 0 AND 255
        AND ts > fromUnixTimestamp64Milli({{oldest:Int64}}, 'UTC')
        AND ts <= fromUnixTimestamp64Milli({{end:Int64}}, 'UTC')
    ORDER BY at DESC
    LIMIT 2 BY series, if(at > {{start:Int64}}, (at, run), (0, ''))
) AS p
INNER JOIN
(
    SELECT series, attributes['check.name'] AS name
    FROM metric_series
    WHERE tenant = {{tenant:String}} AND metric IN {(START, EXIT_CODE)}
        AND (empty({{names:Array(String)}}) OR has({{names:Array(String)}}, name))
    LIMIT 1 BY series
) AS s USING series
"""


class Report(NamedTuple):
    """A start or an end of a run.

    at: unix milliseconds. code: the exit code, or STARTED. run: from `hash_run_id`; empty if the job has sent no id.
    """

    at: int
    code: int
    run: str = ""


def hash_run_id(text: str) -> str:
    """Return the id of a run in the form of a span id. As such, it needs no series, and no privacy rule changes it."""
    return xxhash.xxh3_64_hexdigest(text.encode()) if text else ""


def describe_failure(code: int) -> str:
    return f"the run failed with exit code {code}"


def encode_report(name: str, report: Report, output: str) -> bytes:
    """Return an OTLP request. output: of the job; it is stored if the run has failed."""
    request = ExportMetricsServiceRequest()
    resource_metrics = request.resource_metrics.add()
    resource_metrics.resource.attributes.add(key="service.namespace").value.string_value = "spanhouse"
    metric, value = (START, 1) if report.code == STARTED else (EXIT_CODE, report.code)
    gauge = resource_metrics.scope_metrics.add().metrics.add(name=metric, description=_DESCRIPTIONS[metric]).gauge
    point = gauge.data_points.add(time_unix_nano=report.at * 1_000_000, as_double=value)
    for key, text in (("check.name", name), ("check.type", "heartbeat"), ("check.location", LOCATION)):
        point.attributes.add(key=key).value.string_value = text
    if report.run or report.code > 0:
        exemplar = point.exemplars.add(time_unix_nano=point.time_unix_nano, as_double=value)
        exemplar.span_id = bytes.fromhex(report.run)
    if report.code > 0:
        message = describe_failure(report.code) + (f": {output}" if output else "")
        for key, text in (("error.type", "failed"), ("error.message", message)):
            exemplar.filtered_attributes.add(key=key).value.string_value = text
    return request.SerializeToString()


async def read_reports(
    reader: Reader, oldest: int, start: int, end: int, names: Collection[str] = ()
) -> dict[str, set[Report]]:
    """Return by check the reports from `start` to `end`, and the last ones between `oldest` and `start`."""
    reports = defaultdict(set)
    lines = await reader.json_lines(_REPORTS, oldest=oldest, start=start, end=end, names=list(names))
    for name, at, code, run in map(orjson.loads, lines):
        reports[name].add(Report(at, code, run))
    return reports

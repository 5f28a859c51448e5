"""The search for pods that near their limit of CPU or memory, and for blocked event loops."""

import math
from collections.abc import Collection

from spanhouse_runtime.units import HOUR_NS, SECOND_NS

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import Finding, describe_change, format_share, is_among, shown
from spanhouse_query.explain.question import Question
from spanhouse_query.metrics.identity.services import series_table, service_label
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.statistics import LIKELY_Z

_RESOURCES = {"k8s.pod.cpu_limit_utilization": "CPU", "k8s.pod.memory_limit_utilization": "memory"}
_MIN_USAGE = 0.5
_MIN_RISE = 0.25
_SCORE = 10
_LOOP_DELAY = "nodejs.eventloop.delay.p99"
_MIN_LOOP_DELAY = 0.1
_MIN_FACTOR = 4

_OF_METRICS = "tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
_USAGE_SQL = f"""
SELECT service, metric, max(usage) AS peak
FROM
(
    SELECT metric, series, if(metric = '{_LOOP_DELAY}', avg(value), max(value)) AS usage FROM metric_numbers
    WHERE {_OF_METRICS} AND isFinite(value) AND NOT bitTest(flags, 0)
        AND ts >= fromUnixTimestamp64Nano({{start:Int64}}, 'UTC') AND ts < fromUnixTimestamp64Nano({{end:Int64}}, 'UTC')
    GROUP BY metric, series
) AS points
JOIN (SELECT series, any(service) AS service FROM %s WHERE {_OF_METRICS} GROUP BY series) AS pods
    USING series
GROUP BY service, metric
"""


async def find_usage(reader: Reader, question: Question, services: Collection[str]) -> list[Finding]:
    """Return the services with an instance that is much more loaded than any was in the baseline."""
    after = {
        (service, metric): peak
        for (service, metric), peak in (await _read_peaks(reader, question.window)).items()
        if service in services and peak >= (_MIN_LOOP_DELAY if metric == _LOOP_DELAY else _MIN_USAGE)
    }
    before = await _read_peaks(reader, question.baseline) if after else {}
    findings = []
    for (service, metric), peak in after.items():
        usual = before.get((service, metric), math.inf)
        if metric in _RESOURCES and peak >= usual + _MIN_RISE:
            findings.append(_describe_pod(service, metric, usual, peak))
        elif metric == _LOOP_DELAY and peak >= _MIN_FACTOR * usual:
            findings.append(_describe_loop(service, round(usual * SECOND_NS), round(peak * SECOND_NS)))
    for finding in findings:
        matcher = is_among(await service_label(reader), [finding.node])
        finding.evidence.metrics_q = f'{{"{finding.evidence.metric}", {matcher}}}'
    return findings


def _describe_pod(service: str, metric: str, usual: float, peak: float) -> Finding:
    text = (
        f"A pod of {shown(service)} uses {format_share(peak)} of its {_RESOURCES[metric]} limit, "
        f"instead of at most {format_share(usual)}."
    )
    evidence = Evidence(type="usage", text=text, z=LIKELY_Z, metric=metric, before=usual, after=peak)
    return Finding(service, evidence, _SCORE * (peak - usual), is_strong=True)


def _describe_loop(service: str, before_ns: int, after_ns: int) -> Finding:
    """Return a weak finding. It becomes strong if it explains slower calls."""
    text = f"The event loop of {shown(service)} is blocked: its p99 delay is {describe_change(before_ns, after_ns)}."
    evidence = Evidence(type="loop", text=text, z=LIKELY_Z, metric=_LOOP_DELAY, before_ns=before_ns, after_ns=after_ns)
    return Finding(service, evidence, LIKELY_Z / 2, is_strong=False)


async def _read_peaks(reader: Reader, time_range: TimeRange) -> dict[tuple[str, str], float]:
    """Return the peak of each service and metric. Only the last hour of a range is read, which limits the cost."""
    start = max(time_range.start, time_range.end - HOUR_NS)
    sql = _USAGE_SQL % await series_table(reader)
    rows = await reader.rows(sql, metrics=[*_RESOURCES, _LOOP_DELAY], start=start, end=time_range.end)
    return {(row["service"], row["metric"]): row["peak"] for row in rows}

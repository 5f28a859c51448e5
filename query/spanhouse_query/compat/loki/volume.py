"""Handler of Loki's API for the size of logs by label, from which Logs Drilldown lists services."""

from typing import Literal

from pydantic import Field
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.compat.loki.drilldown import parse_log_query
from spanhouse_query.compat.loki.labels import SERVICE, without_empty
from spanhouse_query.compat.loki.parameters import LokiAnswer, LokiRange
from spanhouse_query.compat.loki.pipeline import Pipeline
from spanhouse_query.compat.loki.streams import records_within
from spanhouse_query.filters.log_filter import LOG_MINUTES, RECORD_BYTES
from spanhouse_query.http_api.answers import Limit
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.compute_budget import stops_at_deadline

# The same size as in the counts by minute.


class LokiVolumeParameters(LokiRange):
    query: str = Field(description="LogQL that selects records.", examples=['{service_name=~".+"}'])
    limit: Limit = 100
    targetLabels: str = Field(
        "", max_length=1000, description="Labels to group by, with commas between. Default: those of the selector."
    )
    aggregateBy: Literal["series"] = Field("series", description="Each combination of values has a result.")


@stops_at_deadline
async def loki_volume(context: RequestContext, parameters: LokiVolumeParameters) -> LokiAnswer:
    reader, query = context.reader, parse_log_query(parameters.query)
    selected = [matcher.name for matcher in query.selector]
    targets = parameters.targetLabels.replace(",", " ").split()
    names = sorted(set(targets or selected or [SERVICE]))
    reader.time_range = parameters.range.align(MINUTE_NS)
    within = await records_within(reader, query, reader.time_range)
    pipeline, values = await Pipeline.prepare(reader, query, within, lambda stages: [*map(stages.value, names)])
    texts = pipeline.statement.resolve(f"[{', '.join(values)}]")
    where = await pipeline.statement.where(reader, texts)
    table, size = "logs", RECORD_BYTES
    if {*names, *selected} == {SERVICE} and not query.stages and not reader.environment:
        table, size, texts = LOG_MINUTES, "bytes", "[service]"
    reader.note_expiry("logs" if table == "logs" else "log counts", parameters.range.start)
    # As in Loki, a record counts only if it has all target labels.
    has_targets = "NOT has(texts, '')" if targets else "true"
    sql = f"""
SELECT {texts}::Array(String) AS texts, sum({size}) AS volume FROM {table} WHERE {where.sql} AND {has_targets}
GROUP BY texts ORDER BY volume DESC, texts LIMIT {parameters.limit + 1}"""
    rows = await reader.rows(sql, where.parameters)
    result = []
    for row in rows[: parameters.limit]:
        labels = without_empty(dict(zip(names, row["texts"], strict=True)))
        result.append({"metric": labels, "value": (parameters.range.end / SECOND_NS, str(row["volume"]))})
    answer = LokiAnswer(data={"resultType": "vector", "result": result})
    if len(rows) > parameters.limit:
        answer.warnings.append(f"only the {parameters.limit:,} largest volumes are listed")
    if damage := reader.find_damage():
        answer.warnings.append(damage.message)
    return answer

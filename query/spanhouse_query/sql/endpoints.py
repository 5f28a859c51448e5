"""The endpoint that runs a statement."""

from typing import Annotated, Any

import orjson
from pydantic import BaseModel, ConfigDict, Field
from spanhouse_access.roles import Action
from spanhouse_storage import QueryPool
from starlette.responses import Response

from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Instant, Parameters
from spanhouse_query.http_api.problems import invalid_body
from spanhouse_query.sql.statement import check_statement, remove_literals, run_statement
from spanhouse_query.store_access.expiry import DataKind
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

MAX_STATEMENT_LENGTH = 30_000
"""In characters of up to four bytes. A ClickHouse server accepts 128 KiB in one bound value."""
_DATA_KINDS: dict[str, DataKind] = {"spans": "spans", "logs": "logs", "metrics": "points"}


class SqlRequest(BaseModel):
    """A statement, and the time range that its tables contain."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    statement: Annotated[str, Field(min_length=1, max_length=MAX_STATEMENT_LENGTH, description="One SELECT.")]
    from_: Instant | None = Field(None, alias="from", description="Start of the range. By default it has none.")
    to: Instant | None = Field(None, description="End of the range, exclusive. By default it has none.")


class SqlParameters(Parameters):
    body: SqlRequest


class SqlColumn(Answer):
    """A column of a result."""

    name: str
    type: str = Field(description="The type in ClickHouse, such as UInt64 or Map(String, String).")


class SqlMeta(Answer):
    """How complete the result is. It has no number of read rows, which would include those of other tenants."""

    elapsed_ms: float = Field(description="Milliseconds between the request and its response.")
    warnings: list[str] = Field(description="Says if data of the range has expired, is late or is damaged.")


class SqlAnswer(Answer):
    """The result of a statement."""

    columns: list[SqlColumn]
    rows: list[list[Any]] = Field(description="Times are RFC 3339 in UTC. Decimals, inf and nan are strings.")
    meta: SqlMeta


async def run_sql(pool: QueryPool, context: RequestContext, parameters: SqlParameters) -> Response:
    request, reader = parameters.body, context.reader
    context.name_target(await remove_literals(pool, request.statement))
    time_range = TimeRange(
        request.from_ or 0, MAX_STORED_TIME if request.to is None else min(request.to, MAX_STORED_TIME)
    )
    if time_range.start >= time_range.end:
        raise invalid_body("from must be earlier than to", "from")
    statement = await check_statement(pool, request.statement)
    names, types, *rows = await run_statement(pool, statement, reader.tenant, time_range)

    if request.from_ is not None:
        await reader.include_imports(request.from_)
        for table in statement.uses.tables & _DATA_KINDS.keys():
            reader.note_expiry(_DATA_KINDS[table], request.from_)
    reader.warn_of_damage(time_range.start, time_range.end)
    columns = zip(orjson.loads(names), orjson.loads(types), strict=True)
    answer = {
        "columns": [{"name": name, "type": type_} for name, type_ in columns],
        "rows": [orjson.Fragment(b",".join(rows))] if rows else [],
        "meta": {"elapsed_ms": round(reader.elapsed * 1000, 3), "warnings": reader.warnings},
    }
    return Response(orjson.dumps(answer), media_type="application/json")


ENDPOINTS = [
    Endpoint(
        "POST /sql",
        run_sql,
        "Run a SELECT on the tables spans, logs and metrics",
        Action.RUN_SQL,
        response_model=SqlAnswer,
        narrowing_hint="narrow the time range (from, to), select fewer columns, or add a LIMIT",
    )
]

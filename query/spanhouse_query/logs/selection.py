"""The request parameters that select log records, and the metadata of responses about them."""

from typing import Any

from pydantic import Field

from spanhouse_query.filters import LOG
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.grammar import read_search
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Parameters, RangeParameters
from spanhouse_query.store_access.expiry import DataKind
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.empty_results import explain_result

FILTER_DESCRIPTION = (
    "Filter for the record, such as severity >= warn. Plain text, such as 4711, is searched in bodies and in the "
    "values of attributes and resources."
)


class FilterParameters(Parameters):
    service: str | None = Field(None, description="Service of the record.")
    q: str | None = Field(None, description=FILTER_DESCRIPTION)
    traces: str | None = Field(
        None, description="Only records of traces that match this filter on spans, such as duration > 2s."
    )

    @property
    def selection(self) -> dict[str, Any]:
        return self.model_dump(include=set(FilterParameters.model_fields)) | {"environment": self.selected_environment}

    @property
    def more_signals(self) -> tuple[str, ...]:
        return ("traces",) if self.traces else ()


class SelectionParameters(FilterParameters, RangeParameters):
    """A time range, and conditions on the log records in it."""


async def select_logs(
    reader: Reader, time_range: TimeRange, parameters: FilterParameters, *, uses_index: bool = True
) -> Condition:
    """Call `build_log_filter` with the parameters of a request."""
    return await build_log_filter(
        reader, time_range, service=parameters.service, q=parameters.q, traces=parameters.traces, uses_index=uses_index
    )


async def explain_selection(reader: Reader, parameters: SelectionParameters, *, is_empty: bool) -> None:
    """Call `explain_result` for the filters of a request."""
    search = read_search(parameters.q, LOG) if parameters.q and parameters.q.strip() else Search("", LOG)
    await explain_result(reader, search, parameters.range, service=parameters.service, is_empty=is_empty)
    if parameters.traces and parameters.traces.strip():
        await explain_result(reader, read_traces(parameters.traces), parameters.range, "traces", is_empty=is_empty)


async def log_meta(
    context: RequestContext, time_range: TimeRange | None = None, kind: DataKind = "logs", **others: Any
) -> Meta:
    """Return the metadata of a response with the freshness and the retention of logs. See `Reader.meta`."""
    if time_range:
        context.reader.note_expiry(kind, time_range.start)
    return await context.reader.meta(resources=LOG.resources, **others)

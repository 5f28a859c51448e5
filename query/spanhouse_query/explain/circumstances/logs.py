"""The patterns that a service logs more often than before, with or without a trace id."""

from collections import Counter
from collections.abc import Sequence

from spanhouse_query.errors.reasons import read_logged_reason
from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import add_detail, format_number, format_times, quoted, shown
from spanhouse_query.explain.log_sample import Message
from spanhouse_query.logs.records import severity_name
from spanhouse_query.logs.shapes import read_shapes
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.sample_plan import period_sql
from spanhouse_query.traces.statistics import MIN_Z, count_z

_MIN_FACTOR = 4


async def find_frequent_patterns(
    reader: Reader, service: str, periods: Sequence[TimeRange], known: Sequence[Evidence]
) -> list[Evidence]:
    """Return the clearest rise, unless it is known. Warnings and errors come first, and a new one always counts."""
    earlier, later = map(period_sql, periods)
    where = f"tenant = {{tenant:String}} AND service = {{service:String}} AND ({earlier} OR {later})"
    before, after = Counter[Message](), Counter[Message]()
    for shape in await read_shapes(reader, where, {"service": service}, counted=later, usual=f"countIf({earlier})"):
        message = Message(service, severity_name(shape["severity"]), shape["pattern"])
        before[message] += shape["usual"]
        after[message] += shape["records"]
    scale = periods[1].seconds / periods[0].seconds
    # Without earlier records, logs may just have been turned on. After a warning, ordinary lines add little.
    only_warnings = not before.total() or any(evidence.logs_q for evidence in known)
    named = {evidence.logs_q for evidence in known}
    rises = []
    for message, count in after.items():
        z = count_z(before[message], count, scale)
        is_clear = z >= MIN_Z and (message.is_warning or not only_warnings)
        is_new = message.is_warning and not before[message]
        if count > _MIN_FACTOR * scale * before[message] and (is_clear or is_new) and message.filter not in named:
            rises.append((message.is_warning, z, message))
    if not rises:
        return []
    _, z, message = max(rises)
    usual, count = scale * before[message], after[message]
    text = f"{shown(service)} logs {message.quotation} {format_times(count)} instead of {format_number(usual)}."
    return [Evidence(type="logs", text=text, z=z, new=[message.pattern], logs_q=message.filter)]


async def add_logged_reason(reader: Reader, evidence: Evidence, period: TimeRange) -> None:
    """Add the error that structured loggers put into an attribute, next to a general message."""
    if reason := await read_logged_reason(reader, period, evidence.logs_q or ""):
        add_detail(evidence, ", with", quoted(reason))

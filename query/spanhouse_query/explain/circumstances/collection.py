"""The circumstances of a suspect, in the order in which a summary names them."""

from collections.abc import Sequence

from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.circumstances.logs import add_logged_reason, find_frequent_patterns
from spanhouse_query.explain.circumstances.metrics import find_changed_metrics
from spanhouse_query.explain.circumstances.requests import find_greater_numbers, find_uneven_load
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.ranking import Suspect
from spanhouse_query.explain.senders import Senders
from spanhouse_query.explain.span_choice import choose_periods
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.sample_plan import Plan

_PERIOD = 15 * MINUTE_NS


async def find_circumstances(
    context: RequestContext, forest: Forest, senders: Senders, suspect: Suspect, plans: Sequence[Plan]
) -> list[Evidence]:
    """Return the changes that the findings of the suspect do not show yet."""
    reader, service, first = context.reader, suspect.node, suspect.findings[0]
    known = [finding.evidence for finding in suspect.findings]
    periods = choose_periods(forest, first.affected, _PERIOD)
    has_logs = all(period.start >= context.reader.kept_from("logs") for period in periods)
    patterns = await find_frequent_patterns(reader, service, periods, known) if has_logs else []
    if logged := [evidence for evidence in (*patterns, *known) if evidence.logs_q and evidence.new]:
        await add_logged_reason(reader, logged[0], periods[1])
    return [
        *find_uneven_load(forest, senders, service),
        *patterns,
        *await find_greater_numbers(reader, forest, first, plans),
        *await find_changed_metrics(reader, service, periods, known),
    ]

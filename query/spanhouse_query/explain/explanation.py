"""The answer to the question what changed between a window and a baseline."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from anyio import to_thread
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS, round_up

from spanhouse_query.explain.added_steps import find_added_steps
from spanhouse_query.explain.all_clear import MIN_TRACES, count_needed_traces, find_contradiction
from spanhouse_query.explain.answer import ExaminedRange, ExplainedCause, Explanation
from spanhouse_query.explain.attributes import Separation, separate
from spanhouse_query.explain.budget import Budget
from spanhouse_query.explain.circumstances.collection import find_circumstances
from spanhouse_query.explain.consequences import weigh_findings
from spanhouse_query.explain.details import add_details
from spanhouse_query.explain.edge_changes import find_edge_changes, select_below
from spanhouse_query.explain.edge_totals import Edges, summarize_edges
from spanhouse_query.explain.failures import select_causes_of_failures
from spanhouse_query.explain.finding import CONSEQUENCE, Finding
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.improvements import find_improvements, select_lasting
from spanhouse_query.explain.log_changes import find_log_changes
from spanhouse_query.explain.log_sample import read_logged_spans
from spanhouse_query.explain.other_clients import blame_other_client
from spanhouse_query.explain.places import blame_shared_place
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.queues import find_lagging_queues
from spanhouse_query.explain.ranking import Suspect, describe_causes, judge, rank
from spanhouse_query.explain.releases import find_releases
from spanhouse_query.explain.rollup_harm import read_harm
from spanhouse_query.explain.senders import Senders, read_senders
from spanhouse_query.explain.summary import describe_lack, finish, report_unexplained_harm, summarize, summarize_rollups
from spanhouse_query.explain.trace_comparison import Changes, Examined, compare_traces
from spanhouse_query.explain.triggers import list_triggers
from spanhouse_query.explain.usage import find_usage
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.queues.flows import read_totals
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.selection import read_map_edges
from spanhouse_query.store_access.reader import Meta, format_range
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.sample_plan import Plan

# SDKs send spans every five seconds. Until its server span has arrived, a call looks as if nobody had answered it.
_SPAN_DELAY = 10 * SECOND_NS
_CAUSES_WITH_ATTRIBUTES = 3
_MIN_SCORE_FOR_ATTRIBUTES = 0.1
# The calls of the last minutes have no rollup yet. Matching them costs too much where the traffic is heavy.
_LIVE_TIME = 2 * MINUTE_NS
_MAX_LIVE_SPANS_PER_SECOND = 2000


async def explain(context: RequestContext, question: Question) -> Explanation:
    """Compare the traces of both ranges, or their rollups if the spans of one are deleted. It ends in time."""
    budget = Budget(question.omitted)
    kept_from = context.spans_missing_before(min(question.baseline.start, question.window.start))
    explanation, harm = None, ""
    # The metadata of the answer needs this query, for which there may be no time later.
    if await budget.attempt(None, context.reader.freshness()) is not None:
        reading = read_harm(context, question, _select_whole_minutes(context, question))
        harm = await budget.attempt("totals", reading, share=0.3) or ""
        if kept_from and min(question.baseline.end, question.window.end) <= kept_from:
            explanation = await budget.attempt(None, _explain_rollups(context, question, kept_from, budget), share=1)
        else:
            explanation = await _explain_traces(context, question, kept_from, budget, harm)
    if explanation is None:
        reader, budget.omitted = context.reader, {"comparison"}
        meta = {"rows_read": reader.rows_read, "elapsed_ms": round(1000 * reader.elapsed), "freshness": None}
        explanation = _begin(question, Meta.model_validate(meta | {"truncated": True}))
    if harm and not (explanation.lines or explanation.causes):
        report_unexplained_harm(explanation, harm)
    return finish(explanation, budget.omitted)


def _begin(question: Question, meta: Meta) -> Explanation:
    """Return the answer as long as nothing is known."""
    return Explanation(
        verdict="no_data",
        summary="",
        onset=str(question.window.start) if question.is_from_onset else None,
        causes=[],
        triggers=[],
        latency=None,
        mix=None,
        errors=None,
        baseline=_describe_range(question.baseline),
        window=_describe_range(question.window),
        meta=meta,
    )


async def _explain_traces(
    context: RequestContext, question: Question, kept_from: int | None, budget: Budget, rollup_harm: str
) -> Explanation | None:
    reader = context.reader
    settled = reader.now - _SPAN_DELAY
    baseline = _clip(question.baseline, kept_from or 0, settled)
    window = _clip(question.window, kept_from or 0, settled)
    question = replace(question, baseline=baseline, window=window)
    comparison = await compare_traces(context, question, settled, budget)
    if comparison is None:
        return None
    before, after, changes = comparison
    explanation = _begin(question, await reader.meta(kept_from=kept_from))
    smaller = min(before, after, key=lambda side: side.traces)
    explanation.summary = describe_lack(question, before.traces, after.traces, is_sample=smaller.share < 1)
    explanation.baseline = _describe_range(baseline, before.traces, before.share, before.large_traces)
    explanation.window = _describe_range(window, after.traces, after.share, after.large_traces)
    if not changes:
        return explanation
    explanation.latency, explanation.mix, explanation.errors = changes.latency, changes.mix, changes.errors
    forest, plans = changes.forest, [before.plan, after.plan]
    if changes.latency:  # without it, there is no baseline
        changes = await budget.attempt("steps", find_added_steps(context, changes, plans)) or changes
    senders = await budget.attempt("senders", read_senders(context, forest)) or Senders.unknown(forest)
    releases = find_releases(forest, senders)
    findings = await _collect_findings(context, question, changes, before, after, budget)
    findings = await to_thread.run_sync(blame_shared_place, forest, senders, findings)
    findings = await to_thread.run_sync(weigh_findings, changes, findings, releases)
    findings = await budget.attempt("other_clients", blame_other_client(reader, forest, findings, plans)) or findings
    if question.is_from_onset:
        findings = await to_thread.run_sync(select_lasting, forest, findings)
    suspects = rank(select_causes_of_failures(forest, findings) if question.only_failures else findings)
    if suspects:
        await budget.attempt("details", add_details(reader, forest, senders, suspects, plans))
    if suspects and changes.latency:  # without it, there is no baseline
        circumstances = find_circumstances(context, forest, senders, suspects[0], plans)
        suspects[0].circumstances = await budget.attempt("circumstances", circumstances) or []
    explanation.causes = describe_causes(suspects, question.limit)
    triggers = list_triggers(context, changes, suspects, releases, plans)
    explanation.triggers = await budget.attempt("triggers", triggers) or []
    await budget.attempt("attributes", _add_attributes(context, forest, suspects, explanation.causes, plans), share=1)
    explanation.meta = await reader.meta(truncated=len(suspects) > question.limit, kept_from=kept_from)
    traces = min(before.traces, after.traces)
    doubt = find_contradiction(changes, before.traces, after.traces) if traces >= MIN_TRACES else ""
    if suspects or doubt or traces >= count_needed_traces(None if changes.harms else question.percentile):
        may_be_harmed = bool(rollup_harm or changes.harms or doubt or budget.omitted)
        explanation.verdict = judge(suspects, may_be_harmed=may_be_harmed)
        explanation.improvements = await to_thread.run_sync(find_improvements, forest)
        explanation.lines = summarize(explanation, changes, suspects, rollup_harm, doubt)
    return explanation


async def _collect_findings(
    context: RequestContext, question: Question, changes: Changes, before: Examined, after: Examined, budget: Budget
) -> list[Finding]:
    """Return the changes of the spans, and those of metrics, logs and queues."""
    findings, plans = list(changes.findings), [before.plan, after.plan]
    if findings or changes.harms:  # load without an effect is no finding
        findings += await budget.attempt("usage", find_usage(context.reader, question, changes.forest.nodes)) or []
    findings += await budget.attempt("logs", _find_logs(context, changes, plans)) or []
    if before.totals.has_consumers:
        is_heavy = after.totals.spans > _MAX_LIVE_SPANS_PER_SECOND * question.window.align(MINUTE_NS).seconds
        findings += await budget.attempt("queues", _find_queues(context, question, changes, is_heavy=is_heavy)) or []
    return findings


async def _find_logs(context: RequestContext, changes: Changes, plans: Sequence[Plan]) -> list[Finding]:
    logged = await read_logged_spans(context.reader, changes.forest, plans)
    return await to_thread.run_sync(find_log_changes, changes.forest, logged, changes.findings) if logged else []


async def _explain_rollups(context: RequestContext, question: Question, kept_from: int, budget: Budget) -> Explanation:
    async def read(time_range: TimeRange) -> Edges:
        if time_range.start >= time_range.end:
            return {}
        table = (await read_map_edges(context, time_range, None)).table.calls
        return await to_thread.run_sync(lambda: select_below(summarize_edges(table), question.services))

    baseline, window = _align(context, question)
    before, after = await read(baseline), await read(window)
    findings = chain(find_edge_changes(before, after), find_lagging_queues(before, after))
    suspects = await to_thread.run_sync(rank, findings)
    meta = await context.reader.meta(truncated=len(suspects) > question.limit, kept_from=kept_from)
    explanation = _begin(question, meta)
    explanation.baseline, explanation.window = _describe_range(baseline), _describe_range(window)
    explanation.causes = describe_causes(suspects, question.limit)
    calls = min(sum(totals.stored for totals in edges.values()) for edges in (before, after))
    if suspects or calls >= MIN_TRACES:
        explanation.verdict = "unclear" if suspects or budget.omitted else "no_change"
    explanation.summary = summarize_rollups(explanation)
    return explanation


async def _find_queues(
    context: RequestContext, question: Question, changes: Changes, *, is_heavy: bool
) -> list[Finding]:
    """Return the lagging queues of the examined requests."""
    pairs = zip(_select_whole_minutes(context, question), _align(context, question), strict=True)
    ranges = [inner if inner.start < inner.end else aligned for inner, aligned in pairs]
    if is_heavy:
        rollups_end = (context.reader.now - _LIVE_TIME) // MINUTE_NS * MINUTE_NS
        ranges = [_clip(time_range, 0, rollups_end) for time_range in ranges]
    if any(time_range.start >= time_range.end for time_range in ranges):
        return []
    before, after = [(await read_totals(context, time_range, None)).table for time_range in ranges]
    lags = await to_thread.run_sync(lambda: list(find_lagging_queues(summarize_edges(before), summarize_edges(after))))
    # A lag is a consequence if another node slows down the requests of its consumer.
    forest = changes.forest
    slowed_consumers = set()
    for finding in changes.findings:
        if finding.is_strong:
            consumer = forest.service_of(forest.request[finding.affected[0]])
            if consumer != finding.node:
                slowed_consumers.add(consumer)
    if question.services:
        nodes = question.queues_of or forest.nodes
        lags = [lag for lag in lags if lag.node in nodes or lag.evidence.peer in nodes]
    return [replace(lag, score=CONSEQUENCE**2 * lag.score) if lag.node in slowed_consumers else lag for lag in lags]


async def _add_attributes(
    context: RequestContext,
    forest: Forest,
    suspects: Sequence[Suspect],
    causes: Sequence[ExplainedCause],
    plans: Sequence[Plan],
) -> None:
    """Give the first causes the attributes of their strongest own finding with spans."""
    for suspect, cause in zip(suspects[:_CAUSES_WITH_ATTRIBUTES], causes, strict=False):
        if suspect.score < _MIN_SCORE_FOR_ATTRIBUTES * suspects[0].score:
            break
        with_spans = (finding for finding in suspect.findings if len(finding.affected) and finding.node == suspect.node)
        finding = next(with_spans, None)
        separation = await separate(context, forest, finding, plans) if finding else Separation([])
        cause.attributes = separation.attributes
        if finding is suspect.findings[0] and not cause.shared:
            cause.text = f"{cause.text[:-1]}{separation.phrase}."


def _clip(time_range: TimeRange, start: int, end: int) -> TimeRange:
    """Return the part of a range between two times. It may be empty."""
    start = max(time_range.start, start)
    return TimeRange(start, max(start, min(time_range.end, end)))


def _align(context: RequestContext, question: Question) -> list[TimeRange]:
    """Widen baseline and window to the periods of rollups. A period that both touch belongs to the window."""
    now, retention = context.reader.now, context.settings.retention
    baseline = align_window(question.baseline, now, retention)
    window = align_window(question.window, now, retention)
    if question.baseline.start < question.window.start:
        return [_clip(baseline, 0, window.start), window]
    return [_clip(baseline, window.end, baseline.end), window]


def _select_whole_minutes(context: RequestContext, question: Question) -> list[TimeRange]:
    """Narrow baseline and window to their whole minutes and the current one. Others would bring in other requests."""
    ranges = []
    for exact, aligned in zip((question.baseline, question.window), _align(context, question), strict=True):
        end = aligned.end if exact.end >= context.reader.now - _SPAN_DELAY else exact.end // MINUTE_NS * MINUTE_NS
        ranges.append(_clip(aligned, round_up(exact.start, MINUTE_NS), end))
    return ranges


def _describe_range(time_range: TimeRange, traces: int = 0, share: float = 0, large_traces: int = 0) -> ExaminedRange:
    bounds = format_range(time_range).model_dump(by_alias=True)
    return ExaminedRange(**bounds, traces=traces, kept=float(f"{share:.3g}"), large_traces=large_traces)

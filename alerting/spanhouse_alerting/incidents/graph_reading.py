"""The comparison of the last minutes of requests and calls with their past, from which the call graph is built."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from math import sqrt
from typing import NamedTuple

from anyio import to_thread
from spanhouse_calls.edges import OTHER_PEERS
from spanhouse_query.interface.services import (
    MIN_REQUESTS,
    STRICTNESS,
    WORSE_FACTOR,
    align_window,
    find_openings,
    judge,
    read_recent_ownership,
)
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import DAY_MS, HOUR_MS, HOUR_NS, MILLISECOND_NS, MINUTE_MS, MINUTE_NS, MINUTE_S, SECOND_MS

from spanhouse_alerting.incidents.call_graph import Call, CallGraph, Harm, Symptom, symptom_of
from spanhouse_alerting.incidents.loads import Load, Loads, Subject, read_calls, read_failing_routes, read_loads
from spanhouse_alerting.incidents.reasons import add_reasons
from spanhouse_alerting.records.alert import Alert

_MIN_CALLS = 20
_MEAN_FACTOR = 1.1
_FLOOD_FACTOR = 5
_LAST_FAILURES = 3 * MINUTE_NS  # the last of these minutes has only begun
_STEP = 10 * MINUTE_MS  # the baseline moves in steps, so that it is seldom read again
_HARMFUL: tuple[Symptom, ...] = ("failing", "slower")


@dataclass(frozen=True, slots=True)
class Period:
    """The time ranges that are compared: the last minutes of a problem, and an hour before it.

    earlier: the hour before an older problem, which `usual` may have too.
    """

    recent: TimeRange
    usual: TimeRange
    earlier: TimeRange | None = None

    @classmethod
    def since(cls, active_at: int, now: int) -> Period:
        """Return the ranges for a problem that rules noticed at `active_at`, usually some minutes after it began."""
        noticed, end = min(active_at, now) * MILLISECOND_NS, now * MILLISECOND_NS
        usual_end = (noticed - 5 * MINUTE_NS) // MINUTE_NS * MINUTE_NS
        recent = TimeRange(max(noticed - MINUTE_NS, end - 5 * MINUTE_NS), end)
        return cls(align_window(recent, end), align_window(TimeRange(usual_end - HOUR_NS, usual_end), end))

    @classmethod
    def of_alerts(cls, alerts: Sequence[Alert], now: int) -> Period:
        """Return the ranges for the call graph. One old alert must not move the comparison of all into the past."""
        limit = (now // _STEP - 1) * _STEP
        period = cls.since(min((alert.active_at for alert in alerts if alert.active_at > limit), default=limit), now)
        oldest = min((alert.active_at for alert in alerts if symptom_of(alert)), default=now)
        if oldest > limit:
            return period
        return replace(period, earlier=cls.since(max(oldest, now // HOUR_MS * HOUR_MS - DAY_MS), now).usual)


@dataclass(slots=True)
class GraphReader:
    """Reads call graphs. It keeps the past ranges that the last one was compared with, which cost the most."""

    _past: dict[tuple[str | None, TimeRange], Loads] = field(default_factory=dict)

    async def read(self, context: RequestContext, period: Period, environments: Collection[str] = ()) -> CallGraph:
        """Return the graph of all calls. environments: those that need their own symptoms."""
        openings = [own for own in await find_openings(context, period.recent.end) if own.end > period.usual.end]
        ranges = [period.usual, *filter(None, [period.earlier]), *openings]
        self._past = {key: measurement for key, measurement in self._past.items() if key[1] in ranges}
        graph = await self._read_environment(context, period.recent, ranges)
        owners = await read_recent_ownership(context.reader, may_be_old=True)
        names = {name for owner in owners.values() for name in owner.environments}
        if len(names) < 2:
            return graph
        graphs = dict.fromkeys(names, graph.without_symptoms())
        for name in sorted(names.intersection(environments)):
            graphs[name] = await self._read_environment(context.in_environment(name), period.recent, ranges)
        return replace(graph, by_environment=graphs)

    async def _read_environment(
        self, context: RequestContext, window: TimeRange, ranges: Sequence[TimeRange]
    ) -> CallGraph:
        for time_range in ranges:
            if (context.reader.environment, time_range) not in self._past:
                self._past[context.reader.environment, time_range] = await read_loads(context, time_range)
        past = [self._past[context.reader.environment, time_range] for time_range in ranges]
        recent = await read_loads(context, window)
        graph = await add_reasons(context, await to_thread.run_sync(_compare, recent, past), recent, window)
        if graph.harm["failing"].affected:
            last_minutes = TimeRange(window.end - _LAST_FAILURES, window.end)
            graph = replace(graph, failing_routes=await read_failing_routes(context, last_minutes))
        services = (await context.reader.fetch_node_names()).services
        return replace(graph, services=services, read_at=context.reader.now // MILLISECOND_NS)


async def read_plain_graph(context: RequestContext) -> CallGraph:
    """Return only who has called whom in the last hour. The last minutes are left out, because they have no rollup."""
    end = context.reader.now - 2 * MINUTE_NS
    loads = await read_calls(context, align_window(TimeRange(end - HOUR_NS, end), end))
    services = (await context.reader.fetch_node_names()).services
    return CallGraph(_list_first_calls(loads.by_subject), peers=loads.peers - services, services=services)


def _list_first_calls(loads: Mapping[Subject, Load]) -> dict[Call, int]:
    return {call: load.first * SECOND_MS for call, load in loads.items() if isinstance(call, tuple)}


def _compare(recent: Loads, past: Sequence[Loads]) -> CallGraph:
    """Build the graph. past: the usual range, and then those that can only show that something has changed."""
    usual, histories = past[0].by_subject, [loads.by_subject for loads in past]
    earlier = {subject: [own[subject] for own in histories if subject in own] for subject in recent.by_subject}
    changed: dict[Symptom, set[Subject]] = {
        "failing": {
            subject
            for subject, load in recent.by_subject.items()
            if load.errors and _is_failing(load, usual.get(subject), earlier[subject])
        },
        "slower": _find_slower(recent, past, earlier),
        "quieter": {key for key, load in usual.items() if _is_quieter(key, load, recent)},
    }
    symptoms: defaultdict[Call, set[Symptom]] = defaultdict(set)
    for symptom, subjects in changed.items():
        for call in subjects:
            if isinstance(call, tuple) and call[1] != OTHER_PEERS:  # the rare peers of two clients are not the same
                symptoms[call].add(symptom)
    harm = {}
    for symptom in _HARMFUL:
        excesses = (
            (subject, _find_excess(symptom, load, earlier[subject], is_significant=subject in changed[symptom]))
            for subject, load in recent.by_subject.items()
            if load.errors or symptom != "failing"
        )
        harm[symptom] = _add_up({subject: excess for subject, excess in excesses if excess})
    return CallGraph(
        first_calls=_list_first_calls({**recent.by_subject, **usual}),
        symptoms=dict(symptoms),
        peers=recent.peers | past[0].peers,
        harm=harm,
        requests=_count_requests(recent.by_subject),
        unreached=_find_unreached(recent, harm["failing"]),
        floods=_find_floods(recent, past[0]),
    )


def _find_floods(recent: Loads, usual: Loads) -> dict[str, float]:
    """Return the factor by which the messages of a queue have grown, if it is large."""
    queues = recent.peers.intersection(call[1] for call in recent.by_subject if isinstance(call, tuple))
    floods: dict[str, float] = {}
    for call, before in usual.by_subject.items():
        if isinstance(call, tuple) and call[0] in queues and before.stored >= _MIN_CALLS and call in recent.by_subject:
            usual_rate = before.requests / (before.last - before.first + MINUTE_S)
            factor = recent.by_subject[call].requests / recent.seconds / usual_rate
            floods[call[0]] = max(factor, floods.get(call[0], 0))
    return {queue: factor for queue, factor in floods.items() if factor >= _FLOOD_FACTOR}


def _find_unreached(recent: Loads, harm: Harm) -> set[str]:
    """Return the services that have no span for most of the failures that they do not get from their own calls."""
    unserved, passed_on = defaultdict[str, float](float), defaultdict[str, float](float)
    for (client, server), amount in harm.calls.items():
        load = recent.by_subject[client, server]
        unserved[server] += min(amount, load.requests - load.served)
        passed_on[client] += amount
    services = unserved.keys() - recent.peers
    return {node for node in services if 2 * unserved[node] > max(1, harm.nodes[node] - passed_on[node])}


def _count_requests(loads: Mapping[Subject, Load]) -> dict[str, float]:
    """Return the requests of each node, or the calls to it if these are more."""
    requests: defaultdict[str, float] = defaultdict(float)
    for call, load in loads.items():
        if isinstance(call, tuple):
            requests[call[1]] += load.requests
    return requests | {key: max(load.requests, requests[key]) for key, load in loads.items() if isinstance(key, str)}


def _is_failing(load: Load, usual: Load | None, earlier: Sequence[Load]) -> bool:
    if not load.sample.has_several_errors:
        return False
    return judge(load.sample, usual.sample if usual else None, [before.sample for before in earlier]).has_new_errors


def _find_slower(recent: Loads, past: Sequence[Loads], earlier: Mapping[Subject, Sequence[Load]]) -> set[Subject]:
    """Judge the percentiles where the mean has risen, and on the edges from queues, whose latency is the wait."""
    candidates = {
        subject
        for subject, load in recent.by_subject.items()
        for before in earlier[subject]
        if before.stored >= MIN_REQUESTS
        and (load.mean >= _MEAN_FACTOR * before.mean or (isinstance(subject, tuple) and subject[0] in recent.peers))
    }
    samples = [loads.measure(candidates) for loads in past]
    return {
        subject
        for subject, sample in recent.measure(candidates).items()
        if judge(sample, None, [own[subject] for own in samples if subject in own]).slowdown
    }


class _Excess(NamedTuple):
    """Additional failures or nanoseconds. is_large: compared with the usual ones. is_significant: more than chance."""

    amount: float
    is_large: bool
    is_significant: bool


def _find_excess(symptom: Symptom, load: Load, earlier: Sequence[Load], *, is_significant: bool) -> _Excess | None:
    if symptom == "slower" and not earlier:
        return None
    # Only the lowest level is surely from before the change. Without a change, it would turn noise into harm.
    baselines = [before for before in earlier if is_significant and before.stored >= MIN_REQUESTS] or earlier[:1]
    levels = [own.mean if symptom == "slower" else own.errors / (own.requests or 1) for own in (load, *baselines)]
    level, usual = levels[0], min(levels[1:], default=0.0)
    is_large = level >= WORSE_FACTOR * usual
    if is_significant and symptom == "failing" and not is_large:  # the failures are older than all baselines
        usual = 0.0
    return _Excess((level - usual) * load.requests, is_large, is_significant) if level > usual else None


def _add_up(excesses: Mapping[Subject, _Excess]) -> Harm:
    """Return the harm of nodes and edges. A service that is down has no requests, so the calls to it count too."""
    calls = {call: excess for call, excess in excesses.items() if isinstance(call, tuple) and call[0] != call[1]}
    nodes: defaultdict[str, float] = defaultdict(float)
    outgoing: defaultdict[str, list[Call]] = defaultdict(list)
    for (client, server), excess in calls.items():
        nodes[server] += excess.amount
        if excess.is_large and server != OTHER_PEERS:
            outgoing[client].append((client, server))
    for node, excess in excesses.items():
        if isinstance(node, str):
            nodes[node] = max(nodes[node], excess.amount)
    scattered = []
    for client, own in outgoing.items():
        significant = sum(calls[call].amount for call in own if calls[call].is_significant)
        if significant < nodes.get(client, 0) / 2 <= sum(calls[call].amount for call in own):
            scattered += own
    significant_subjects = (subject for subject, excess in excesses.items() if excess.is_significant)
    affected = {subject if isinstance(subject, str) else subject[1] for subject in significant_subjects}
    affected &= nodes.keys()  # calls of a service to itself are no harm of that node
    return Harm(dict(nodes), {call: excess.amount for call, excess in calls.items()}, affected, scattered)


def _is_quieter(subject: Subject, before: Load, recent: Loads) -> bool:
    """Return whether half of the traffic is lost, by more than chance."""
    after, weight = recent.by_subject.get(subject), recent.weight if isinstance(subject, tuple) else 1
    expected = before.stored / (before.last - before.first + MINUTE_S) * recent.seconds / weight
    if expected < _MIN_CALLS:
        return False
    actual = after.requests * before.stored / before.requests / weight if after else 0
    return actual <= min(expected / 2, expected - STRICTNESS * sqrt(expected))

"""Endpoints for all queues with their producers and consumers, and for one queue over time."""

import math

from anyio import to_thread
from spanhouse_runtime.concurrently import run_both

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.queues.answer import BacklogSeries, ConsumerSeries, Queue, QueueAnswer, QueuesAnswer, State
from spanhouse_query.queues.broker import broker_name, read_backlogs
from spanhouse_query.queues.estimate import estimate_backlog, find_obstacle
from spanhouse_query.queues.flows import Floats, build_flows, read_history, read_totals
from spanhouse_query.queues.summary import RECENT, Present, build_queues
from spanhouse_query.service_map.answer import round_all
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.peer_calls import PeerListParameters, PeerParameters, Timeline, build_meta
from spanhouse_query.store_access.time_range import TimeRange

_PROBLEMS: tuple[State, ...] = ("stalled", "behind", "growing")


async def list_queues(context: RequestContext, parameters: PeerListParameters) -> QueuesAnswer:
    """Return the queues with messages or metrics in the range, which is extended to whole minutes."""
    window = align_window(parameters.range, context.reader.now, context.settings.retention)
    edges, queues = await read_queues(context, window)
    return QueuesAnswer(queues=sorted(queues, key=_severity), meta=await build_meta(context, edges))


async def get_queue(context: RequestContext, parameters: PeerParameters) -> QueueAnswer:
    """Return the messages, wait times and backlog of a queue over time. The range is extended to whole steps."""
    name, timeline = parameters.name, Timeline.of(context, parameters.range, parameters.step)
    window = align_window(parameters.range, context.reader.now, context.settings.retention)
    edges, queues = await read_queues(context, window, name)
    history = read_history(context, timeline, name)
    (extended, steps), backlogs = await run_both(history, read_backlogs(context, timeline, name))
    earlier = extended.count_steps(timeline.window.start)
    queue = next((queue for queue in queues if queue.name == name), None)
    if queue is None:
        raise not_found(f"no queue named {name!r} has messages or metrics in this time range")
    flow = (await to_thread.run_sync(build_flows, steps, len(extended.starts)))[name]
    count = timeline.count_steps(edges.left_out.start if edges.left_out else timeline.window.end)
    covered = slice(earlier, earlier + count)
    backlog = []
    if broker := backlogs.get(broker_name(name, backlogs)):
        backlog = [
            BacklogSeries(group=group, messages=_rounded(values[:count])) for group, values in broker.groups.items()
        ]
    elif not find_obstacle(name, flow):
        estimates = await to_thread.run_sync(estimate_backlog, flow, extended, context.reader.now)
        if edges.inexact:  # a sample lacks long waits, and its difference of sent and received is chance
            estimates[extended.count_steps(edges.exact_end) :] = math.nan
        backlog = [BacklogSeries(group=None, messages=_rounded(estimates[covered]))]
    return QueueAnswer(
        queue=queue,
        times=[str(start) for start in timeline.starts[:count]],
        sent=round_all((flow.sent + flow.forwarded)[covered]),
        consumers=[
            ConsumerSeries(
                name=place.name,
                type=place.type,
                received=round_all(receipts.messages[covered]),
                wait_p95_ns=_rounded(receipts.p95_wait[covered]),
            )
            for place, receipts in sorted(flow.consumers.items())
            if receipts.messages[earlier:].any()
        ],
        backlog=backlog,
        step_ns=timeline.step,
        meta=await build_meta(context, edges),
    )


async def read_queues(
    context: RequestContext, window: TimeRange, name: str | None = None
) -> tuple[MapEdges, list[Queue]]:
    """Return all queues or one, with their state at the end of an aligned time range, and their edges."""
    now, edges = context.reader.now, await read_totals(context, window, name)
    # A sample may lack a slow or rare consumer.
    end = min(window.elapsed(now).end, edges.exact_end)
    timeline = Timeline.of(context, TimeRange(end - 3 * RECENT, end))
    if not len(edges.table) and not await read_backlogs(context, timeline, name):
        return edges, []
    timeline, steps = await read_history(context, timeline, name)
    backlogs, names = await read_backlogs(context, timeline, name), await context.reader.fetch_node_names()
    present = Present(timeline, steps, backlogs, now)
    return edges, await to_thread.run_sync(build_queues, edges, present, names.qualified)


def _severity(queue: Queue) -> tuple[int, int, int, int, str]:
    sent = sum(producer.calls for producer in queue.producers)
    state = _PROBLEMS.index(queue.state) if queue.state in _PROBLEMS else len(_PROBLEMS)
    return state, -(queue.behind_ns or 0), -(queue.backlog.messages or 0), -sent, queue.name


def _rounded(values: Floats) -> list[int | None]:
    return [None if math.isnan(value) else round(value) for value in values.tolist()]

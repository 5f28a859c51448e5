"""Estimation of the backlog of a queue from the messages that were sent and received.

The difference of both counts is not enough. It lacks the backlog at the start, drifts with each lost or sampled span,
and is wrong if consumers share the messages or each get all of them. Wait times correct it:

- If messages wait briefly, the backlog is their rate times the wait time (Little's law).
- Otherwise it changes by the difference, for the consumer with the longest wait time. It never exceeds the messages
  that were sent since those that this consumer now receives.
- The first such backlog follows from the median message of its step. It was received in the middle of the step, and
  sent one wait time earlier. With 2 messages a second and a wait of 90 s, 240 were sent after it until the end of the
  minute, and 60 received. So 180 wait.
"""

import math

import numpy as np
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.queues.answer import NoEstimate
from spanhouse_query.queues.flows import Floats, Flow
from spanhouse_query.service_map.peer_calls import Timeline

MIN_UNRECEIVED = 10
"""Number of stored messages without a receipt from which chance and sampling are no likely explanation."""
_TEMPORARY = "(temporary)"
_MAX_RECEIVED_PER_SENT = 1.5
# In a shorter step, the spans of the producers may have arrived and those of the consumers not.
_MIN_ELAPSED = 20 * SECOND_NS


def find_obstacle(name: str, flow: Flow) -> NoEstimate | None:
    """Return why the backlog of a queue cannot be estimated, or None if it can."""
    consumers = flow.consumers.values()
    if name == _TEMPORARY:
        return "temporary"
    if not flow.sent.any():
        return "no_producers"
    if not consumers:
        return "no_consumers"
    if all(np.isnan(receipts.median_wait).all() for receipts in consumers):
        return "no_wait_times"
    if max(receipts.messages.sum() for receipts in consumers) > _MAX_RECEIVED_PER_SENT * flow.sent.sum():
        return "more_received"
    return None


def estimate_backlog(flow: Flow, timeline: Timeline, now: int) -> Floats:
    """Return the waiting messages at the end of each step, NaN if unknown. The flow must have no obstacle."""
    starts = np.array(timeline.starts, np.float64)
    lengths = np.minimum(timeline.step, now - starts)
    waits, received = _slowest_consumer(flow)
    edges, sent_before = np.append(starts, starts[-1:] + lengths[-1:]), np.append(0, np.cumsum(flow.sent))
    estimates = np.full(len(starts), np.nan)
    backlog, unreceived, is_brief = math.nan, 0.0, False
    for step in np.flatnonzero(lengths >= _MIN_ELAPSED).tolist():
        sent, wait, length = flow.sent[step], waits[step], lengths[step]
        if not received[step]:
            backlog, unreceived = backlog + sent, unreceived + flow.stored[step]
            if unreceived >= MIN_UNRECEIVED:
                estimates[step] = backlog
            elif is_brief and not unreceived:
                estimates[step] = 0
            continue
        unreceived, is_brief = 0, wait < length / 4
        if is_brief or math.isnan(wait):
            backlog = sent * wait / length
        elif (sent_at := starts[step] + length / 2 - wait) < starts[0] + length / 2 * math.isnan(backlog):
            backlog = math.nan  # some of these messages were sent before the first step
        elif math.isnan(backlog):
            done = max(np.interp(sent_at, edges, sent_before) + received[step] / 2, received[step])
            backlog = max(0, sent_before[step + 1] - done)
        else:
            sent_since = flow.sent[int((sent_at - starts[0]) // timeline.step) : step + 1].sum()
            backlog = min(max(0, backlog + sent - received[step]), sent_since)
        estimates[step] = backlog
    return estimates


def _slowest_consumer(flow: Flow) -> tuple[Floats, Floats]:
    """Return for each step the longest median wait time of a consumer, and the messages that it received."""
    waits = np.array([receipts.median_wait for receipts in flow.consumers.values()])
    messages = np.array([receipts.messages for receipts in flow.consumers.values()])
    slowest = np.where(np.isnan(waits), np.where(messages > 0, -1, -2), waits).argmax(axis=0)
    steps = np.arange(len(slowest))
    return waits[slowest, steps], messages[slowest, steps]

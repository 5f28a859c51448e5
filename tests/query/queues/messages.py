"""Spans of producers and consumers, in a time range that ended some minutes ago."""

from __future__ import annotations

from tests.support.clock import NOW
from tests.support.spans import CONSUMER, MILLISECOND, PRODUCER, SECOND, span

MINUTE = 60 * SECOND
END = NOW // MINUTE * MINUTE - 5 * MINUTE
START = END - 30 * MINUTE
RANGE = {"from": START, "to": END}


def send(queue, *, every=6 * SECOND, since=START, until=END):
    """Create the spans that send messages at regular intervals."""
    attributes = {"messaging.system": "kafka", "messaging.destination.name": queue}
    return [span("send", kind=PRODUCER, start=start, attributes=attributes) for start in range(since, until, every)]


def receive(queue, start, **options):
    attributes = {"messaging.system": "kafka", "messaging.destination.name": queue, "messaging.operation": "process"}
    return span("process", kind=CONSUMER, start=start, attributes=attributes, **options)


def process(queue, messages, wait=lambda sent: 100 * MILLISECOND):
    """Create the spans that process messages until END. wait: returns the wait time for the time of sending."""
    starts = [message.end_time_unix_nano + wait(message.start_time_unix_nano) for message in messages]
    return [
        receive(queue, start, parent=message) for message, start in zip(messages, starts, strict=True) if start < END
    ]


def backing_up(sent):
    """Return a wait time that grows in the last 20 minutes, because the consumer works at half the speed."""
    return max(100 * MILLISECOND, sent - (END - 20 * MINUTE))

"""Response models for queues."""

from typing import Literal

from pydantic import BaseModel, Field

from spanhouse_query.service_map.answer import NodeType
from spanhouse_query.service_map.peer_calls import CallTotals
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.store_access.reader import Meta

type State = Literal["stalled", "behind", "growing", "ok", "unknown"]
type NoEstimate = Literal["no_producers", "no_consumers", "no_wait_times", "more_received", "temporary"]


class Producer(CallTotals):
    """A service that sends to a queue, or a queue whose messages move there. A batch can be one call."""

    name: str
    type: NodeType
    latency_ns: Latency = Field(description="Durations of sending.")


class Consumer(CallTotals):
    """A service that receives from a queue, or a queue to which its messages move."""

    name: str
    type: NodeType
    calls: int = Field(description="Received messages. A batch counts as the messages that it links to.")
    error_ratio: float = Field(description="Share of the receiving or processing spans that failed, 0 to 1.")
    latency_ns: Latency = Field(description="Durations of receiving or processing.")
    wait_ns: Latency = Field(description="Time from the end of sending to the start of receiving.")
    behind_ns: int | None = Field(
        description="Set if the consumer is behind: p95 of the wait time in the last five minutes of the range, from "
        "30 s on."
    )
    last_seen: str = Field(description="The last minute in which it received a message, nanoseconds since 1970.")


class Backlog(BaseModel):
    """Messages that wait at the end of the range, for the consumer that is furthest behind."""

    messages: int | None = Field(description="Null if unknown.")
    metric: str | None = Field(description="The broker's metric. Null if `messages` is an estimate from spans.")
    no_estimate: NoEstimate | None = Field(default=None, description="Why spans allow no estimate.")
    last_known: int | None = Field(
        default=None, description="If `messages` is null: its last value, if that is recent."
    )


class Queue(BaseModel):
    """A queue or topic on the service map, or in the metrics of a broker."""

    name: str
    destination: str = Field(description="The name without the broker that tells equal names apart.")
    q: str = Field(description="Filter for the spans that send or receive its messages.")
    state: State = Field(
        description="At the end of the range. stalled: messages are sent, but the consumers have received none for "
        "five minutes. behind: a consumer is behind. growing: the broker's backlog rose in each of the last five "
        "minutes, to 100 or more. unknown: there is no recent wait time, and the backlog is unknown or large."
    )
    behind_ns: int | None = Field(description="The greatest `behind_ns` of the consumers.")
    idle_ns: int | None = Field(description="Time since the last message, if the last five minutes have none.")
    wait_ns: Latency = Field(description="Wait time of all consumers in the whole range.")
    backlog: Backlog
    producers: list[Producer] = Field(description="Sorted by calls.")
    consumers: list[Consumer] = Field(description="Those that are behind first, then by calls.")


class QueuesAnswer(BaseModel):
    """Queues: stalled, behind and growing ones first, then by how far they are behind, by backlog and by messages."""

    queues: list[Queue]
    meta: Meta


class ConsumerSeries(BaseModel):
    """One consumer, with a value for each step."""

    name: str
    type: NodeType
    received: list[int]
    wait_p95_ns: list[int | None]


class BacklogSeries(BaseModel):
    """Waiting messages, with a value for each step; null if unknown."""

    group: str | None = Field(description="Consumer group of Kafka, or virtual host of RabbitMQ. Null for an estimate.")
    messages: list[int | None]


class QueueAnswer(BaseModel):
    """One queue, in total and for each step."""

    queue: Queue
    times: list[str] = Field(description="Start of each step, nanoseconds since 1970.")
    sent: list[int]
    consumers: list[ConsumerSeries]
    backlog: list[BacklogSeries]
    step_ns: int
    meta: Meta

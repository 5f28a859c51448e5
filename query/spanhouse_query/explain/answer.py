"""The response of /api/v1/explain. Incidents store parts of it."""

from typing import Literal

from pydantic import Field

from spanhouse_query.http_api.answers import Answer
from spanhouse_query.store_access.reader import Meta, RangeAnswer
from spanhouse_query.traces.analysis.selection import AttributeDifference

type Verdict = Literal["likely", "unclear", "no_change", "no_data"]
type EvidenceType = Literal[
    "self", "gap", "peer", "calls", "errors", "path", "usage", "logs", "status", "timeout", "pool", "workers", "loop",
    "overlap", "clients", "load", "restarts", "metric", "attribute", "duration",
]  # fmt: skip
type PlaceType = Literal["version", "instance", "node", "zone", "region"]
type Omission = Literal["onset", "traces", "evidence", "details", "comparison"]
type LineType = Literal["effect", "place", "reason", "trigger", "improvement", "note"]


class Evidence(Answer):
    """One change that is more than chance. Fields that do not apply to its type are null."""

    type: EvidenceType = Field(
        description="self: an operation takes longer, without its children. gap: calls spend more time between two "
        "services, or messages in a queue. peer: calls to a database or another peer without spans take longer. "
        "calls: an operation runs steps more often. errors: more failures begin here. path: an operation leaves "
        "out steps or takes new ones. usage: a pod nears its limit of CPU or memory. logs: an operation logs a "
        "pattern more often, or no longer logs a usual one. status: a service rejects more requests, as with 401. "
        "timeout: a caller gives up sooner than before. pool: a service waits for connections. workers: a slow node "
        "occupies the workers of its caller. loop: an event loop is blocked. overlap: fewer calls run in parallel. "
        "clients: a slow peer has other work. load: one instance gets more of the calls. restarts: processes started. "
        "metric, attribute: a metric or a numeric attribute changed. duration: an operation is faster."
    )
    text: str = Field(description="The change in one sentence.")
    z: float = Field(description="Size of the change in standard deviations; 0 if it has no such test.")
    traces: int = Field(default=0, description="Stored traces of the window that show the change.")
    operation: str | None = Field(default=None, description="The operation that changed.")
    caller: str | None = Field(default=None, description="The service that calls.")
    callee: str | None = Field(default=None, description="The service that is called.")
    peer: str | None = Field(default=None, description="The database, queue or host that was called.")
    metric: str | None = Field(default=None, description="The metric that changed.")
    detail: str | None = Field(
        default=None,
        description="For the first two causes: the reason of failures, or the slow statement or code, as in `text`.",
    )
    location: str | None = Field(default=None, description="The file and line of slow code.")
    before_ns: int | None = Field(default=None, description="Time of each call in the baseline.")
    after_ns: int | None = Field(
        default=None, description="Time of each call in the window, or of the slow ones if the others are unchanged."
    )
    added_ns: int | None = Field(default=None, description="Additional time of each request that has these calls.")
    before: float | None = Field(
        default=None, description="In the baseline: repetitions for calls, a metric's value, and otherwise a ratio."
    )
    after: float | None = Field(default=None, description="The same as `before`, in the window.")
    missing: list[str] | None = Field(default=None, description="Usual steps or log patterns that are left out.")
    new: list[str] | None = Field(default=None, description="Steps or log patterns that are not usual.")
    q: str = Field(default="", description="Filter for the affected spans in the window; empty if there is none.")
    logs_q: str | None = Field(default=None, description="For logs: the filter for the log records with the pattern.")
    metrics_q: str | None = Field(default=None, description="PromQL for the chart of the metric.")
    examples: list[str] = Field(default=[], description="Ids of up to three affected traces.")
    baseline_examples: list[str] = Field(
        default=[], description="Ids of up to three traces of the baseline, to compare."
    )


class SharedPlace(Answer):
    """A value of a resource attribute to which a change is confined."""

    type: PlaceType
    attribute: str
    value: str
    services: list[str] = Field(description="The services that are affected there, the most affected first.")
    text: str = Field(description="Its name in sentences.")
    added_ns: int | None = Field(default=None, description="How much longer the affected requests take there.")


class ExplainedCause(Answer):
    """A node of the service map at which something changed."""

    service: str = Field(description="A service, database or external host.")
    shared: SharedPlace | None = Field(default=None, description="The place that is the cause, if there is one.")
    score: float
    share: float = Field(description="Its part of all scores. This is not a probability.")
    text: str = Field(description="The strongest evidence in one sentence.")
    q: str = Field(description="The filter of the strongest evidence that has one.")
    examples: list[str] = Field(description="The example traces of that evidence.")
    evidence: list[Evidence] = Field(description="The strongest item, what else changed, and up to four weaker items.")
    attributes: list[AttributeDifference] = Field(
        default=[],
        description="For up to three leading causes: values that most affected spans have, and most others lack.",
    )


class Trigger(Answer):
    """A change of state that may have set off the first cause."""

    type: Literal["release", "flag", "tenant", "client", "traffic"] = Field(
        description="release: a service runs a new version. flag, tenant, client: the affected traces have it in "
        "common. The text about a client can have personal data. traffic: there are more requests."
    )
    text: str = Field(description="The change in one sentence.")
    service: str
    q: str = Field(default="", description="Filter for the spans that show it.")


class SummaryLine(Answer):
    """A part of the summary."""

    type: LineType = Field(description="What the line is about.")
    text: str = Field(description="The line as text for people.")


class LatencyChange(Answer):
    """The duration of requests. self_ns, gap_ns, peer_ns and calls_ns add up to after_ns minus before_ns."""

    percentile: float | None = Field(description="The percentile that is compared; null for the mean.")
    before_ns: int
    after_ns: int
    self_ns: int = Field(description="Change of the time within services.")
    gap_ns: int = Field(description="Change of the time between services.")
    peer_ns: int = Field(description="Change of the time in databases and other peers without spans.")
    calls_ns: int = Field(description="Change through more, fewer or other calls. It includes the mix of traffic.")


class MixChange(Answer):
    """A change of the latency because clients request other operations than before."""

    added_ns: int = Field(description="The change if each operation took as long as in the baseline.")
    service: str
    operation: str = Field(description="The operation whose share of the requests matters most.")
    before: float = Field(description="Its share in the baseline.")
    after: float
    text: str


class ErrorChange(Answer):
    """The share of requests that failed."""

    before: float
    after: float
    failed_traces: int = Field(description="Examined traces of the window in which a span failed.")


class ExaminedRange(RangeAnswer):
    """A compared time range. Spans of the last ten seconds are left out, because their traces are incomplete."""

    traces: int = Field(description="Number of examined traces; 0 if rollups were compared instead.")
    kept: float = Field(description="Their estimated share of the stored traces.")
    large_traces: int = Field(description="Number of traces that were left out for their many spans.")


class Explanation(Answer):
    """What changed between a baseline and a window."""

    verdict: Verdict = Field(
        description="likely: requests are harmed, and one cause clearly leads. unclear: there is harm or a change, but "
        "no such cause. no_change: there is neither. no_data: a range has too few requests, or there was no time to "
        "read them."
    )
    headline: str = Field(default="", description="The answer in a few words.")
    summary: str = Field(description="The harm, its start, its place, its reason, and its trigger.")
    lines: list[SummaryLine] = Field(default=[], description="The parts of the summary.")
    onset: str | None = Field(
        description="With onset=auto: when the change began, in nanoseconds since 1970. Null if no start stands out."
    )
    causes: list[ExplainedCause] = Field(description="Each node once, the most probable first.")
    triggers: list[Trigger] = Field(description="The most probable first.")
    improvements: list[Evidence] = Field(default=[], description="Operations that fail less often or are faster.")
    latency: LatencyChange | None = Field(description="Null without enough traces in both ranges.")
    mix: MixChange | None = Field(description="Set if the mix of traffic explains much of the latency's change.")
    errors: ErrorChange | None = Field(description="Null without enough traces in both ranges.")
    omitted: list[Omission] = Field(
        default=[],
        description="What was left out to answer in time. onset: the search for the start. traces: most of the sample. "
        "evidence: some that is not in spans, such as logs. details: some about the causes. comparison: all traces.",
    )
    baseline: ExaminedRange
    window: ExaminedRange
    meta: Meta

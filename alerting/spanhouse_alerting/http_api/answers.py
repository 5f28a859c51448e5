"""Response models of the native API. Instants are strings of nanoseconds since 1970, durations are nanoseconds."""

from typing import Any, Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, ListMeta, Time
from spanhouse_query.interface.explanations import AttributeDifference, Evidence, SummaryLine

from spanhouse_alerting.incidents.incident import Basis, FailureType, NoteType, Verdict
from spanhouse_alerting.records.alert import Resolution, Severity
from spanhouse_alerting.records.notification import Outcome, Reason

type LifeCycleState = Literal["pending", "firing", "acknowledged", "resolved"]
type Health = Literal["ok", "no data", "error", "unknown"]


class AcknowledgementAnswer(Answer):
    """Who works on an alert or incident. Repetitions and escalations stop until `until`."""

    by: str = Field(description="Who has acknowledged it.")
    comment: str = Field(description="The note of that person.")
    at: Time = Field(description="When it was acknowledged.")
    until: Time = Field(description="When the acknowledgement expires.")


class AlertAnswer(Answer):
    """An alert."""

    fingerprint: str = Field(description="Hash of the labels, which identifies the alert.")
    name: str = Field(description="Its label alertname.")
    state: LifeCycleState = Field(description="Where it is in its life cycle.")
    severity: Severity = Field(description="How urgent it is.")
    started: Time = Field(description="Since when the condition is true.")
    fired: Time | None = Field(description="When it began to fire; null if it has not.")
    ended: Time | None = Field(description="When it ended; null while it lasts.")
    resolution: Resolution | None = Field(description="Why it ended; null while it lasts.")
    ending: str = Field("", description="Why it ended, in words. Empty while it lasts, and if it has recovered.")
    value: float | None = Field(description="The result of its rule's query, if it has one.")
    labels: dict[str, str] = Field(description="The labels that identify it.")
    annotations: dict[str, str] = Field(description="Texts for people, such as summary and description.")
    nodes: list[str] = Field(description="Nodes of the service map that the labels name.")
    incident: str | None = Field(description="Id of the incident to which it belongs.")
    group: str | None = Field(description="Key of the rule group; null if another program sent the alert.")
    generator_url: str = Field(description="Link to its source.")
    flapping: bool = Field(description="Whether it fires and ends repeatedly.")
    acceptable: bool = Field(False, description="Whether its level can be accepted as usual.")
    retirable: bool = Field(False, description="Whether accepting it marks a service without requests as retired.")
    acknowledged: AcknowledgementAnswer | None = Field(
        default=None, description="Null unless somebody has acknowledged it."
    )
    silenced_by: list[str] = Field(
        default=[], description="Ids of silences. Like the next two fields, only for the present."
    )
    inhibited_by: list[str] = Field(default=[], description="Fingerprints of inhibiting alerts.")
    muted_by: list[str] = Field(default=[], description="Time intervals of maintenance.")


class AlertsAnswer(Answer):
    """Alerts: the firing ones first, then by severity and start."""

    alerts: list[AlertAnswer]
    meta: ListMeta


class AttemptAnswer(Answer):
    """An attempt to deliver a notification."""

    integration: str = Field(description="Entry of the receiver, such as webhook[0].")
    at: Time = Field(description="When it was made.")
    delivered: bool = Field(description="Whether the receiver accepted the message.")
    response: str = Field(description="The recipient's answer or the error, without secrets.")
    permanent: bool = Field(description="Whether a retry would fail too.")


class NotificationAnswer(Answer):
    """A message to a receiver."""

    id: str = Field(description="Identifies the notification.")
    receiver: str = Field(description="Name of the receiver.")
    reason: Reason = Field(description="Why it was created.")
    status: Literal["firing", "resolved"] = Field(description="Whether it reports firing alerts, or their end.")
    outcome: Outcome = Field(description="The state of its delivery.")
    not_sent_because: str | None = Field(description="Why this member of a group has not sent it.")
    failing: bool = Field(description="Whether an integration has refused it and not accepted it since.")
    title: str = Field(description="The problem in one line.")
    cause: str = Field(description="The cause that it names, or an empty text.")
    created: Time = Field(description="When it was created.")
    finished: Time | None = Field(description="When its delivery ended; null until then.")
    group_labels: dict[str, str] = Field(description="The labels by which its alerts were grouped.")
    alerts: int = Field(description="Number of its alerts.")
    alert_names: list[str] = Field(description="Names of its alerts.")
    incidents: list[str] = Field(description="Ids of the incidents that it reports.")
    attempts: list[AttemptAnswer] = Field(description="The attempts to deliver it.")


class NotificationsAnswer(Answer):
    """Notifications: the failing ones first, then the latest."""

    notifications: list[NotificationAnswer]
    receivers: list[str] = Field(description="Names of all configured receivers.")
    meta: ListMeta


class CandidateAnswer(Answer):
    """A node at which an incident may have begun."""

    node: str = Field(description="Name of the service or peer.")
    share: float = Field(description="Its share of the failures or of the additional time, from 0 to 1.")


class NewVersionAnswer(Answer):
    """A version of a service that appeared shortly before an incident."""

    service: str = Field(description="Name of the service.")
    environment: str = Field(description="The environment in which it appeared.")
    version: str = Field(description="Value of service.version.")
    since: Time = Field(description="When it first appeared.")


class NewEdgeAnswer(Answer):
    """An edge of the service map that appeared shortly before an incident."""

    client: str = Field(description="Name of the node that calls.")
    server: str = Field(description="Name of the node that is called.")


class ComparisonAnswer(Answer):
    """The parameters of /api/v1/explain that found a cause."""

    start: Time = Field(serialization_alias="from", description="Start of the window with the problem.")
    end: Time = Field(serialization_alias="to", description="End of that window.")
    baseline_start: Time = Field(
        serialization_alias="baseline_from", description="Start of the time with which it was compared."
    )
    baseline_end: Time = Field(serialization_alias="baseline_to", description="End of that time.")
    services: list[str] = Field(serialization_alias="service", description="The services that were examined.")


class CauseAnswer(Answer):
    """The probable cause of an incident, with the evidence."""

    node: str = Field(description="The service or peer at which the incident probably began.")
    verdict: Verdict = Field(description="Whether the evidence points to the node clearly.")
    basis: Basis = Field(description="The kind of data that points to the node.")
    summary: str = Field(description="The cause as text for people.")
    failed_traces: int = Field(description="Number of failed traces that were examined.")
    began_here: int = Field(description="Failed traces in which the failure began at the node.")
    added_ms: float = Field(description="Additional time per request in the node.")
    traces: list[str] = Field(description="Ids of examples.")
    candidates: list[CandidateAnswer] = Field(description="Nodes at which it may have begun.")
    changes: list[NewVersionAnswer] = Field(description="Versions that appeared shortly before.")
    new_edges: list[NewEdgeAnswer] = Field(description="Edges that appeared shortly before.")
    determined: Time | None = Field(
        validation_alias="determined_at", description="When it was found, if that is known."
    )
    headline: str = Field(description="Empty, like `lines`, unless this version has found it in traces.")
    lines: list[SummaryLine] = Field(description="The parts of the summary.")
    text: str = Field(description="The strongest evidence in one sentence; empty if the basis is alerts.")
    q: str = Field(description="Filter for the affected spans; empty if there is none.")
    evidence: list[Evidence] = Field(description="The changes that point to the node.")
    attributes: list[AttributeDifference] = Field(description="Values that set the affected spans apart.")
    comparison: ComparisonAnswer | None = Field(description="The parameters with which Explain repeats the search.")


class AnalysisAnswer(Answer):
    """The search for the cause of an incident."""

    pending: bool = Field(description="Whether one runs or waits, because an alert has joined or a user has asked.")
    succeeded: Time | None = Field(description="When one last succeeded.")
    failure: FailureType | None = Field(description="Set if the last one did not succeed.")
    retry: Time | None = Field(description="When the next attempt follows that failure.")


class SilencedAnswer(Answer):
    """The silences that together match all firing alerts of an incident."""

    silences: list[str] = Field(description="Their ids.")
    until: Time = Field(description="When the first of these alerts is no longer silenced.")


class IncidentAnswer(Answer):
    """Alerts that probably have one cause."""

    id: str = Field(description="Identifies the incident in paths.")
    status: Literal["firing", "acknowledged", "resolved"] = Field(
        description="Whether it lasts, and whether somebody works on it."
    )
    recovering: bool = Field(description="Whether it is open, but its harm is over. It ends after its alerts.")
    severity: Severity = Field(description="The highest severity of its alerts.")
    title: str = Field(description="The problem in one line.")
    started: Time = Field(description="When its first alert fired, or its origin took an alert of another incident.")
    began: Time = Field(description="When its harm began, as far as that is known.")
    repaired: Time | None = Field(description="When its harm ended; null while that lasts.")
    ended: Time | None = Field(description="When it was resolved; null while it is open.")
    resolution: Resolution | None = Field(None, description="That of the last alert of its harm, once none fires.")
    ending: str = Field("", description="The resolution in words, unless it is a recovery.")
    origins: list[str] = Field(description="The nodes at which its harm begins; empty if the calls do not show that.")
    alerts: int = Field(description="Number of its alerts.")
    services: list[str] = Field(description="Names of the affected services.")
    acknowledged: AcknowledgementAnswer | None = Field(description="Null unless somebody has acknowledged it.")
    silenced: SilencedAnswer | None = Field(description="Null unless silences cover it.")
    cause: CauseAnswer | None = Field(description="Null until one is found.")
    analysis: AnalysisAnswer = Field(description="The state of the search for its cause.")
    merged_into: str | None = Field(description="Id of the incident that took over its alerts.")


class IncidentsAnswer(Answer):
    """Incidents: the open ones first, by severity, then the latest."""

    incidents: list[IncidentAnswer] = Field(description="At most `limit`.")
    meta: ListMeta


class EventAnswer(Answer):
    """An event in the history of an incident."""

    at: Time = Field(description="When it happened.")
    type: Literal["opened", "fired", "resolved", "severity", "cause", "acknowledged", "notified", "ended", NoteType] = (
        Field(description="What happened.")
    )
    text: str = Field(description="The event as text for people.")


class IncidentDetailsAnswer(Answer):
    """An incident with its alerts, its history in the order of time, and its notifications."""

    incident: IncidentAnswer = Field(description="The incident as lists show it.")
    alerts: list[AlertAnswer] = Field(description="The alerts that belong to it.")
    shared_alerts: list[AlertAnswer] = Field(description="Alerts of other incidents that its origins explain too.")
    history: list[EventAnswer] = Field(description="What has happened, the earliest first.")
    earlier: list[IncidentAnswer] = Field(description="Incidents of the 24 hours before it with one of its alerts.")
    notifications: list[NotificationAnswer] = Field(description="The messages about it.")
    truncated: bool = Field(description="Whether a limit left out parts of the history.")


class RuleAnswer(Answer):
    """A rule, with the result of its last evaluation."""

    id: str = Field(description="Hashes of the key of the group, and of the name, expression and labels of the rule.")
    name: str
    type: Literal["alert", "record"]
    expr: str
    for_ns: int
    keep_firing_for_ns: int
    labels: dict[str, str]
    annotations: dict[str, str]
    health: Health = Field(description="unknown: not evaluated yet.")
    error: str | None
    warnings: list[str] = Field([], description="Why it may miss what it is meant to find.")
    value: float | None = Field(description="The nearest to the threshold in any environment; null if one is selected.")
    nearness: float | None = Field(description="Value divided by the threshold.")
    confidence: float | None = Field(description="Nearness, but at most 1, and 0 if the rule finds no data.")
    firing: int = Field(description="Number of firing alerts.")
    pending: int
    title: str = Field(description="The name in words.")
    condition: str = Field(description="What is compared with the threshold, in words or PromQL; or all of it.")
    query: str = Field(description="The PromQL that is compared with the threshold, or all of it.")
    operator: str | None = Field(description="That of the comparison with the threshold.")
    threshold: float | None
    default_threshold: float | None = Field(description="That of a built-in rule, if it can be changed.")
    unit: str = Field(description="Of the value and the threshold, if it is known: s, /s, ratio, times or another.")
    paused: bool
    named_receivers: list[str] = Field(description="Those in its label `receiver`.")
    receivers: list[str] = Field(description="All that its alerts reach, judged by the labels of the rule alone.")
    definition: dict[str, Any] | None = Field(description="The body of PUT /api/v1/alerts/rules/{name}, if it has one.")


class RuleGroupAnswer(Answer):
    """A group of rules."""

    key: str = Field(description="Source and name, separated by a semicolon.")
    name: str
    source: str = Field(description="Path of the file, or builtin, analysis or api.")
    file: str | None = Field(description="The file that defines it, also for an analysis.")
    interval_ns: int
    paused: bool
    evaluated: Time | None = Field(description="The last evaluated instant.")
    behind: bool = Field(description="Whether evaluations are overdue.")
    rules: list[RuleAnswer]


class RulesAnswer(Answer):
    """Groups of rules. The limit and `meta` count rules."""

    groups: list[RuleGroupAnswer]
    meta: ListMeta


class ConfiguredGroupAnswer(RuleGroupAnswer):
    """A rule group after a change through the API."""

    configured: bool = Field(description="True once the group is stored, false once it is deleted.")
    shared: bool = Field(description="False if the change does not reach the other members of a failover group.")


class ReplayAnswer(Answer):
    """What a rule group would have done in the past."""

    alerts: list[AlertAnswer] = Field(description="One entry for each time that an alert was active, by start.")
    notifications: list[NotificationAnswer] = Field(
        description="What the current routes would have sent, without silences and incidents."
    )
    total_notifications: int
    errors: list[str] = Field(description="Errors of rules.")
    meta: ListMeta


class SloDefinitionAnswer(Answer):
    """A service level objective."""

    name: str
    source: str = Field(description="Path of the file, or api.")
    service: str | None
    operation: str | None
    environment: str | None = Field(description="Null if it adds up all environments.")
    faster_than_ns: int | None = Field(description="Slower requests are bad too.")
    errors_query: str | None = Field(description="The counter of bad requests, if it does not count spans.")
    total_query: str | None
    objective: float = Field(description="Percentage of requests that must be good.")
    window_ns: int
    labels: dict[str, str] = Field(description="Those of its alerts.")


class SloAnswer(SloDefinitionAnswer):
    """A service level objective and its error budget."""

    total: float = Field(description="Requests in the window.")
    errors: float
    remaining: float = Field(description="Share of the budget that is left; negative if it is overspent.")
    burn_rates: dict[str, float | None] = Field(description="By window, such as 1h. At 1, the budget just suffices.")
    warnings: list[str] = Field(description="Why it may miss requests.")


class BudgetPoint(Answer):
    """The requests in one step."""

    t: Time = Field(description="The end of the step.")
    total: float
    errors: float
    remaining: float = Field(description="Share of the present budget that was left then.")


class BurnCondition(Answer):
    """A burn rate that raises an alert if it is exceeded in two windows, and is unlikely to be chance."""

    severity: str
    burn_rate: float
    long_window: str
    short_window: str


class SloDetailsAnswer(SloAnswer):
    """An objective with its window, from the first step that has requests."""

    step_ns: int
    points: list[BudgetPoint]
    conditions: list[BurnCondition]


class SlosAnswer(Answer):
    """All service level objectives."""

    slos: list[SloAnswer]


class BaselineSeries(Answer):
    """A series with its expected range, for each of the times. A series that is learning has no range."""

    labels: dict[str, str]
    values: list[float | None]
    low: list[float | None]
    high: list[float | None]


class BaselineAnswer(Answer):
    """A baseline over time."""

    name: str
    expr: str
    series: list[BaselineSeries] = Field(description="Those that left their range most often come first.")
    error: str | None = Field(description="Why there are no series.")
    meta: ListMeta


class BaselinesAnswer(Answer):
    """Baselines over time."""

    times: list[Time]
    baselines: list[BaselineAnswer]


class InsightAnswer(Answer):
    """A result of an analysis."""

    analysis: str
    type: str
    category: str
    summary: str
    series: dict[str, str] = Field(description="Labels of the series.")
    values: dict[str, float] = Field(description="The numbers behind the summary.")
    started: Time | None = Field(description="Start of the time range that it concerns.")
    ended: Time | None
    at: Time = Field(description="When it was found.")
    current: bool = Field(description="Whether the analysis still finds it.")


class InsightsAnswer(Answer):
    """Results of analyses, the latest first."""

    insights: list[InsightAnswer]
    meta: ListMeta


class FailingReceiver(Answer):
    """A receiver, heartbeat or Alertmanager whose last delivery has failed."""

    receiver: str
    since: Time
    response: str


class HealthAnswer(Answer):
    """Whether alerting works."""

    failing_receivers: list[FailingReceiver]
    configuration_error: str | None = Field(description="Why the files are not in use; the previous ones still are.")
    configuration_warnings: list[str] = Field(description="Probable mistakes in the files that are in use.")
    store_error: str | None = Field(description="Why the store is unavailable. No rules are evaluated then.")
    leader: str | None = Field(description="The process that evaluates rules; null if there is none.")
    is_leader: bool = Field(description="Whether that is the process that answers.")
    files_differ: bool = Field(description="Whether the leader has other files than the process that answers.")
    groups_behind: list[str] = Field(description="Keys of the rule groups whose evaluations are overdue.")


class SummaryAnswer(HealthAnswer):
    """The state of alerting."""

    incidents: dict[Severity, int] = Field(description="Number of open incidents by severity.")
    unhandled: dict[Severity, int] = Field(description="Those of them that are neither acknowledged nor silenced.")
    firing: int = Field(description="Number of firing alerts.")
    nodes: dict[str, Severity] = Field(description="Highest severity of the firing alerts of each node of the map.")
    nodes_by_environment: dict[str, dict[str, Severity]] = Field(
        description="The same for each environment. Alerts that name none are under the empty name."
    )
    can_write: bool = Field(description="Whether this client may acknowledge, silence and change rules.")
    changed: Time | None = Field(description="Latest event of an alert, incident, silence or notification.")
    read_only_because: str | None = Field(
        default=None, description="Why this member of a group cannot change checks, rules, SLOs and receivers now."
    )

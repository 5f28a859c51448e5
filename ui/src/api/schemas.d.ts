// Generated from /openapi.json by `make api-types`. Do not edit.

export type AcceptedAnswer = {
    /** Fingerprints. */
    alerts: string[];
};

export type AcknowledgeBody = {
    /** Name of the person. It counts only for local requests. */
    by: string;
    comment: string;
    /** The default is in 24 hours. `now` withdraws an acknowledgement. */
    until: string | null;
};

export type AcknowledgementAnswer = {
    /** Who has acknowledged it. */
    by: string;
    /** The note of that person. */
    comment: string;
    /** When it was acknowledged. */
    at: string;
    /** When the acknowledgement expires. */
    until: string;
};

export type AgentAnswer = {
    runtime: string | null;
    platform: string | null;
    /** When it last got or confirmed its checks; null if not since its start. */
    last_sync: string | null;
    /** Problems with collectors, enrolment and scrape targets since its start. */
    errors: number | null;
    last_error: string | null;
    last_error_at: string | null;
    /** Its checks, and those that its location cannot run. */
    checks: AgentCheckAnswer[];
    /** Number of checks before the limit. */
    statuses: {
        failed: number;
        pending: number;
        unknown: number;
        synchronized: number;
    };
    meta: ListMeta;
};

export type AgentCheckAnswer = {
    name: string;
    status: "failed" | "pending" | "unknown" | "synchronized";
    /** Why the check is not synchronized. */
    reason: string;
};

export type AlertAnswer = {
    /** Hash of the labels, which identifies the alert. */
    fingerprint: string;
    /** Its label alertname. */
    name: string;
    /** Where it is in its life cycle. */
    state: "pending" | "firing" | "acknowledged" | "resolved";
    /** How urgent it is. */
    severity: "info" | "warning" | "error" | "critical";
    /** Since when the condition is true. */
    started: string;
    /** When it began to fire; null if it has not. */
    fired: string | null;
    /** When it ended; null while it lasts. */
    ended: string | null;
    /** Why it ended; null while it lasts. */
    resolution: ("recovered" | "no data" | "rule deleted" | "expired" | "check deleted" | "host removed" | "replaced" | "accepted" | "retired") | null;
    /** Why it ended, in words. Empty while it lasts, and if it has recovered. */
    ending: string;
    /** The result of its rule's query, if it has one. */
    value: number | null;
    /** The labels that identify it. */
    labels: {
        [key: string]: string;
    };
    /** Texts for people, such as summary and description. */
    annotations: {
        [key: string]: string;
    };
    /** Nodes of the service map that the labels name. */
    nodes: string[];
    /** Id of the incident to which it belongs. */
    incident: string | null;
    /** Key of the rule group; null if another program sent the alert. */
    group: string | null;
    /** Link to its source. */
    generator_url: string;
    /** Whether it fires and ends repeatedly. */
    flapping: boolean;
    /** Whether its level can be accepted as usual. */
    acceptable: boolean;
    /** Whether accepting it marks a service without requests as retired. */
    retirable: boolean;
    /** Null unless somebody has acknowledged it. */
    acknowledged: AcknowledgementAnswer | null;
    /** Ids of silences. Like the next two fields, only for the present. */
    silenced_by: string[];
    /** Fingerprints of inhibiting alerts. */
    inhibited_by: string[];
    /** Time intervals of maintenance. */
    muted_by: string[];
};

export type AlertStatus = {
    state: "active" | "suppressed";
    silencedBy: string[];
    inhibitedBy: string[];
    mutedBy: string[];
};

export type AlertingSummaryAnswer = {
    failing_receivers: FailingReceiver[];
    /** Why the files are not in use; the previous ones still are. */
    configuration_error: string | null;
    /** Probable mistakes in the files that are in use. */
    configuration_warnings: string[];
    /** Why the store is unavailable. No rules are evaluated then. */
    store_error: string | null;
    /** The process that evaluates rules; null if there is none. */
    leader: string | null;
    /** Whether that is the process that answers. */
    is_leader: boolean;
    /** Whether the leader has other files than the process that answers. */
    files_differ: boolean;
    /** Keys of the rule groups whose evaluations are overdue. */
    groups_behind: string[];
    /** Number of open incidents by severity. */
    incidents: {
        info: number;
        warning: number;
        error: number;
        critical: number;
    };
    /** Those of them that are neither acknowledged nor silenced. */
    unhandled: {
        info: number;
        warning: number;
        error: number;
        critical: number;
    };
    /** Number of firing alerts. */
    firing: number;
    /** Highest severity of the firing alerts of each node of the map. */
    nodes: {
        [key: string]: "info" | "warning" | "error" | "critical";
    };
    /** The same for each environment. Alerts that name none are under the empty name. */
    nodes_by_environment: {
        [key: string]: {
            [key: string]: "info" | "warning" | "error" | "critical";
        };
    };
    /** Whether this client may acknowledge, silence and change rules. */
    can_write: boolean;
    /** Latest event of an alert, incident, silence or notification. */
    changed: string | null;
    /** Why this member of a group cannot change checks, rules, SLOs and receivers now. */
    read_only_because: string | null;
};

export type AlertmanagerError = string;

export type AlertmanagerStatus = {
    cluster: {
        [key: string]: string | string[];
    };
    config: {
        [key: string]: string;
    };
    uptime: string;
    versionInfo: {
        [key: string]: string;
    };
};

export type AlertsAnswer = {
    alerts: AlertAnswer[];
    meta: ListMeta;
};

export type AlertsPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "alerts";
};

export type Alive = {
    status: "ok";
};

export type Analysis = {
    /** sampled: estimated from the shortest paths from `pivots` nodes. */
    betweenness: "exact" | "sampled";
    pivots: number | null;
    closeness: "exact" | "left out";
    /** modularity: Louvain's method, weighted by calls. components: connected components. */
    clusters: "modularity" | "components";
    /** Number of analysed nodes that are not in the answer. */
    nodes_left_out: number;
    /** Number of analysed edges that are not in the answer. */
    edges_left_out: number;
};

export type AnalysisAnswer = {
    /** Whether one runs or waits, because an alert has joined or a user has asked. */
    pending: boolean;
    /** When one last succeeded. */
    succeeded: string | null;
    /** Set if the last one did not succeed. */
    failure: ("timed out" | "failed") | null;
    /** When the next attempt follows that failure. */
    retry: string | null;
};

export type AnalysisMeasure = {
    name: string;
    unit: "ns" | "/s" | "ratio" | "By" | "";
    /** True for bytes, if spans were sampled, or if an exact value needed too much data. */
    is_estimate: boolean;
};

export type AnalysisRow = {
    /** The value of each name of `group_by`; null if it is missing. */
    keys: (string | null)[];
    /** The keys as written in a filter; null also for lists and maps. */
    literals: (string | null)[];
    /** The filter for this group; null if no filter selects it, or it is no group. */
    q: string | null;
    /** For log records, the part of that filter for the parameter `traces`. */
    traces: string | null;
    /** Number of stored spans or records from which the values come. */
    n: number;
    /** One for each measure; null without numbers, or if withheld. */
    values: (number | null)[];
    /** For each measure, the value of each step. */
    series: (number | null)[][] | null;
    /** The same as `values` for the previous period. */
    previous: (number | null)[] | null;
    previous_series: (number | null)[][] | null;
};

export type AnalyzeAnswer = {
    group_by: string[];
    measures: AnalysisMeasure[];
    step_ns: number | null;
    /** Start of each step, in nanoseconds since 1970. The range cuts the first and the last step. */
    times: string[];
    groups: AnalysisRow[];
    /** The groups beyond the limit. */
    other: AnalysisRow | null;
    /** Number of these groups. */
    other_groups: number;
    total: AnalysisRow;
    previous_range: RangeAnswer | null;
    /** Values of fewer people are withheld; null without `person`. */
    min_people: number | null;
    meta: Meta;
};

export type AnalyzePanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Default: all services. */
    service: string;
    operation: string;
    /** A filter on spans or log records. */
    q: string;
    /** Only requests, or all spans. */
    spans: "entry" | "all";
    /** discriminator enum property added by openapi-typescript */
    type: "analyze";
    signal: "spans" | "logs";
    kind: string;
    checks: boolean;
    traces: string;
    group_by: string;
    measures: string[];
    /** The measure that orders the groups, and that a chart, value or map shows. */
    sort: string;
    order: "desc" | "asc";
    limit: number;
    compare: boolean;
    /** The attribute that identifies a person. It cannot contain variables. */
    person: string;
    /** With `person`: the least number of people in a group. */
    min_people: number;
    /** value, table and map show the result for the whole time range. */
    display: "chart" | "value" | "table" | "map";
};

export type AttemptAnswer = {
    /** Entry of the receiver, such as webhook[0]. */
    integration: string;
    /** When it was made. */
    at: string;
    /** Whether the receiver accepted the message. */
    delivered: boolean;
    /** The recipient's answer or the error, without secrets. */
    response: string;
    /** Whether a retry would fail too. */
    permanent: boolean;
};

export type AttributeDifference = {
    /** Number of selected ones that have it, in the sample. */
    selected: number;
    /** Number of the others that have it, in the sample. */
    rest: number;
    /** Share of the selected ones that have it. */
    selected_share: number;
    /** Share of the others that have it. */
    rest_share: number;
    /** Probability of such a difference by chance (z-test of two proportions). */
    p_value: number;
    /** Whether it is below 1 % after correction for the number of comparisons. */
    significant: boolean;
    /** Name as written in a filter. */
    attribute: string;
    /** The first 256 characters. */
    value: string;
};

export type AttributeValue = {
    /** The first 256 characters. */
    value: string;
    /** Type in filters. A word is a value of `kind`, `status` or `severity`. */
    type: "string" | "number" | "boolean" | "duration" | "word";
    /** The value as written in a filter, with quotes if needed; null if the value is longer than 256 characters. */
    literal: string | null;
    /** Number of spans of the sample that have it. */
    seen: number;
};

export type AttributesAnswer = {
    attributes: SpanAttribute[];
    /** Size of the sample, taken from the end of the range: at most 50,000 spans. */
    looked_at: number;
    meta: Meta;
};

export type AuditRecord = {
    /** When the record was written, in nanoseconds since 1970. */
    at: string;
    /** Name of the user or token; empty if the client was not identified. */
    actor: string;
    /** How the client was identified. */
    method: string;
    address: string;
    action: string;
    /** Empty if the action concerns no single tenant. */
    tenant: string;
    target: string;
    /** allowed, refused (no permission), rejected (invalid or in conflict) or failed. */
    outcome: string;
    /** How often it happened. Reads have one record for each user, tenant and hour. */
    count: number;
    /** Id of the process that has written the record. */
    chain: string;
    /** Position in the chain. */
    number: number;
    hash: string;
};

export type AuditRecords = {
    records: AuditRecord[];
    /** Whether the limit left out older records. */
    truncated: boolean;
};

export type AuditVerification = {
    records: number;
    chains: number;
    /** Empty if the log is intact. */
    faults: string[];
};

export type Backlog = {
    /** Null if unknown. */
    messages: number | null;
    /** The broker's metric. Null if `messages` is an estimate from spans. */
    metric: string | null;
    /** Why spans allow no estimate. */
    no_estimate: ("no_producers" | "no_consumers" | "no_wait_times" | "more_received" | "temporary") | null;
    /** If `messages` is null: its last value, if that is recent. */
    last_known: number | null;
};

export type BacklogSeries = {
    /** Consumer group of Kafka, or virtual host of RabbitMQ. Null for an estimate. */
    group: string | null;
    messages: (number | null)[];
};

export type BackupFile = {
    path: string;
    size: number;
    /** The damaged parts of the store. With any, `path` has `.incomplete` before its suffix. */
    lacks: DamagedPart[];
};

export type BackupLocation = {
    /** Absolute path of a file or directory on the server. */
    path: string;
};

export type BackupRequest = {
    /** Absolute path of a file or directory on the server. */
    path: string;
    only: "settings" | null;
};

export type BaselineAnswer = {
    name: string;
    expr: string;
    /** Those that left their range most often come first. */
    series: BaselineSeries[];
    /** Why there are no series. */
    error: string | null;
    meta: ListMeta;
};

export type BaselineSeries = {
    labels: {
        [key: string]: string;
    };
    values: (number | null)[];
    low: (number | null)[];
    high: (number | null)[];
};

export type BaselinesAnswer = {
    times: string[];
    baselines: BaselineAnswer[];
};

export type BudgetPoint = {
    /** The end of the step. */
    t: string;
    total: number;
    errors: number;
    /** Share of the present budget that was left then. */
    remaining: number;
};

export type BuildInfo = {
    /** The version of Tempo whose API this is. */
    version: string;
    /** The version of this service. */
    revision: string;
    branch: string;
    buildUser: string;
    buildDate: string;
    goVersion: string;
};

export type BurnCondition = {
    severity: string;
    burn_rate: number;
    long_window: string;
    short_window: string;
};

export type CallGroup = {
    /** The service, host, database or queue, or an empty text. */
    peer: string;
    /** The statement without its values, or an empty text. */
    statement: string;
    /** The target of the step: the peer, without what differs between two runs. */
    target: string;
    /** The text of the step: the statement, the route or the name, without values. */
    step: string;
    /** Such as `HTTP 429` or `gRPC 14`, or an empty text. */
    status_code: string;
    /** The path of the called URL without its query, or an empty text. */
    path: string;
    /** Span ids. */
    spans: string[];
};

export type CallTargetsAnswer = {
    /** One entry for each operation. */
    calls: OutgoingCall[];
    /** Whether only a part of the range was read, so that rare targets are missing. */
    is_sample: boolean;
    meta: ListMeta;
};

export type Caller = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    calls: number;
    errors: number;
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    latency_ns: Latency;
    /** Sum of the durations. */
    total_ns: number;
    service: string;
};

export type CandidateAnswer = {
    /** Name of the service or peer. */
    node: string;
    /** Its share of the failures or of the additional time, from 0 to 1. */
    share: number;
};

export type CatalogueAnswer = {
    metrics: MetricEntry[];
    /** Number of metrics on all pages. */
    total: number;
    /** Parameter for the next page; null on the last page. */
    cursor: string | null;
    meta: Meta;
};

export type CauseAnswer = {
    /** The service or peer at which the incident probably began. */
    node: string;
    /** Whether the evidence points to the node clearly. */
    verdict: "likely" | "unclear";
    /** The kind of data that points to the node. */
    basis: "failures" | "latency" | "path" | "usage" | "alerts";
    /** The cause as text for people. */
    summary: string;
    /** Number of failed traces that were examined. */
    failed_traces: number;
    /** Failed traces in which the failure began at the node. */
    began_here: number;
    /** Additional time per request in the node. */
    added_ms: number;
    /** Ids of examples. */
    traces: string[];
    /** Nodes at which it may have begun. */
    candidates: CandidateAnswer[];
    /** Versions that appeared shortly before. */
    changes: NewVersionAnswer[];
    /** Edges that appeared shortly before. */
    new_edges: NewEdgeAnswer[];
    /** When it was found, if that is known. */
    determined: string | null;
    /** Empty, like `lines`, unless this version has found it in traces. */
    headline: string;
    /** The parts of the summary. */
    lines: SummaryLine[];
    /** The strongest evidence in one sentence; empty if the basis is alerts. */
    text: string;
    /** Filter for the affected spans; empty if there is none. */
    q: string;
    /** The changes that point to the node. */
    evidence: Evidence[];
    /** Values that set the affected spans apart. */
    attributes: AttributeDifference[];
    /** The parameters with which Explain repeats the search. */
    comparison: ComparisonAnswer | null;
};

export type Centrality = {
    /** Number of neighbours divided by n - 1. */
    degree: number;
    /** Freeman's betweenness: the mean share of shortest paths between two other nodes that lead through this node. */
    betweenness: number;
    /** Wasserman and Faust's closeness: r / d * r / (n - 1) for r reachable nodes with a total distance d. Null if there are too many nodes, see `analysis`. */
    closeness: number | null;
};

export type Change = {
    /** rate, error_ratio, or a percentile such as server_ns.p95. */
    measure: string;
    /** Its value in the earlier window. */
    before: number;
    /** Its value in the later window. */
    after: number;
};

export type ChangedAttribute = {
    place: "span" | "log" | "metric" | "resource";
    name: string;
    before: string;
    /** Null if it is removed. */
    after: string | null;
    /** Items of the sample in which it changes. */
    count: number;
};

export type ChangedEdge = {
    /** The edge in the earlier window. */
    before: Edge;
    /** The edge in the later window. */
    after: Edge;
    /** The measures that differ. */
    changes: Change[];
    /** Versions of client and server in the earlier window. */
    versions_before: Versions;
    /** Versions of client and server in the later window. */
    versions_after: Versions;
};

export type CheckAnswer = {
    /** Name of the check. */
    name: string;
    /** Its type, such as http or tcp. */
    type: string;
    /** What it checks. */
    target: string;
    /** The service whose health it counts for. */
    service: string | null;
    /** Where it is defined. */
    source: "file" | "api";
    /** Whether it is paused. */
    paused: boolean;
    /** Time between two runs. */
    interval_ns: number;
    /** Whether the status page shows the check. */
    public: boolean;
    /** How late the job of a heartbeat may report. */
    grace_ns: number | null;
    /** Time zone of a heartbeat's cron expression. */
    time_zone: string | null;
    /** When the next run of a heartbeat is due; null after a missed deadline. */
    next_due: string | null;
    /** The labels of its definition. */
    labels: {
        [key: string]: string;
    };
    /** The state on which its locations agree. */
    state: "down" | "partial" | "unknown" | "up" | "paused";
    /** Start of the state; null if the check is paused or has never run. */
    since: string | null;
    /** Number of its locations. */
    locations_total: number;
    /** Number of locations in which it is up. */
    locations_up: number;
    /** Null if no location has a duration. */
    duration_ns: Durations | null;
    /** The latest result of each location. */
    locations: LocationAnswer[];
    uptime: Uptime;
    /** The earliest expiry that a location reports. */
    certificate_expires: string | null;
    /** The worst known state in each step of the last day, oldest first; null if nothing is recorded. */
    timeline: (("down" | "partial" | "unknown" | "up" | "paused") | null)[];
};

export type CheckDefinitionAnswer = {
    name: string;
    source: "file" | "api";
    /** The keys of the checks file, with *** for secrets. Null if the check was deleted. */
    definition: {
        [key: string]: unknown;
    } | null;
};

export type CheckDetails = {
    check: CheckAnswer;
    /** Start of each step. */
    times: string[];
    step_ns: number;
    history: StateShares;
    /** Uptime in the time range. */
    uptime: number | null;
    series: LocationSeries[];
    /** The latest failed runs in the time range, newest first. */
    failures: LocationAnswer[];
    meta: ChecksMeta;
};

export type CheckSummary = {
    /** Name of the check. */
    name: string;
    /** Its type, such as http or tcp. */
    type: string;
    /** What it checks. */
    target: string;
    /** The service whose health it counts for. */
    service: string | null;
    /** Where it is defined. */
    source: "file" | "api";
    /** Whether it is paused. */
    paused: boolean;
    /** Time between two runs. */
    interval_ns: number;
    /** Whether the status page shows the check. */
    public: boolean;
    /** How late the job of a heartbeat may report. */
    grace_ns: number | null;
    /** Time zone of a heartbeat's cron expression. */
    time_zone: string | null;
    /** When the next run of a heartbeat is due; null after a missed deadline. */
    next_due: string | null;
    /** The labels of its definition. */
    labels: {
        [key: string]: string;
    };
    /** The state on which its locations agree. */
    state: "down" | "partial" | "unknown" | "up" | "paused";
    /** Start of the state; null if the check is paused or has never run. */
    since: string | null;
    /** Number of its locations. */
    locations_total: number;
    /** Number of locations in which it is up. */
    locations_up: number;
    /** Null if no location has a duration. */
    duration_ns: Durations | null;
    /** The latest result of each location. */
    locations: LocationAnswer[];
};

export type CheckTrial = {
    state: "up" | "down" | "unknown";
    /** The `error.type` of a failure. */
    error: string | null;
    /** Cause of a failure. */
    message: string | null;
    /** Status of the last HTTP response. */
    status: number | null;
    duration_ns: number;
    phases_ns: {
        [key: string]: number;
    };
};

export type ChecksAnswer = {
    checks: CheckAnswer[];
    meta: ChecksMeta;
};

export type ChecksMeta = {
    /** Number of matching items before the limit. */
    total: number;
    /** Whether a limit left out results. */
    truncated: boolean;
    /** Number of checks in each state, before filters. */
    counts: {
        down: number;
        partial: number;
        unknown: number;
        up: number;
        paused: number;
    };
    /** Locations that have agents or that checks name. */
    locations: string[];
    /** Why the checks file is invalid. Its last valid version stays in force. */
    error: string | null;
    /** Whether this client may change checks. */
    may_write: boolean;
    /** Whether this client may pause and resume checks. */
    may_pause: boolean;
    /** The member that sends notifications; null without `members` or a majority. */
    primary: string | null;
    /** Number of the election that the primary has won. */
    epoch: number | null;
    timeline_from: string;
    timeline_step_ns: number;
};

export type ClockCorrection = {
    /** Add this to the times that were sent. */
    offset_ns: number;
    /** Span ids. */
    spans: string[];
};

export type ClockSkew = {
    /** The service that calls. */
    caller: string;
    /** The service that is called. */
    callee: string;
    /** Correction of the callee's times; 0 if no offset explains all calls. */
    offset_ns: number;
    /** The least offset that is compatible with all calls. */
    earliest_ns: number;
    /** The greatest offset that is compatible with all calls; null if the callee may have waited. */
    latest_ns: number | null;
    /** Number of calls that were compared. */
    calls: number;
    /** Number of calls that are impossible with the original times. */
    impossible_calls: number;
};

export type Cluster = {
    /** Number of the cluster in this answer, from 0 for the largest. */
    id: number;
    nodes: QueryPlaceAnswer[];
    calls_inside: number;
    /** Calls to and from nodes of other clusters. */
    calls_across: number;
};

export type Column = {
    /** PromQL. */
    expr: string;
    /** Name of a series, with `{{label}}` for its labels. Default: all labels. */
    legend: string;
    /** Evaluate it only at the end of the time range. */
    instant: boolean;
    /** Replaces `min_interval`, and is the interval of the points that `$__rate_interval` assumes. */
    min_step: string;
    /** Multiplies the step. */
    step_factor: number;
    /** Default: the unit of the panel. */
    unit: string;
};

export type ComparedRelease = {
    /** Their earliest time, in nanoseconds: three hours before the release or the range. */
    since: string;
    /** Their number. Without any, no pattern counts as new. */
    other_versions: number;
};

export type ComparedSide = {
    requests: number;
    calls: number;
    /** Whether there are more requests than these. */
    is_sample: boolean;
};

export type ComparedTraces = {
    /** Traces with a matching span: all, or about 2,000. */
    selected_looked_at: number;
    rest_looked_at: number;
};

export type Comparison = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** Duration of the whole trace. */
    duration_ns: number;
    /** Number of base traces. */
    base_traces: number;
    /** Median duration of the base traces. */
    base_duration_ns: number;
    /** The 500 greatest differences in time, sorted. */
    differences: PathDifference[];
    /** The requests whose steps differ, as in /diff; at most 500. */
    changes: RequestChange[];
    meta: Meta;
};

export type ComparisonAnswer = {
    /** Start of the window with the problem. */
    from: string;
    /** End of that window. */
    to: string;
    /** Start of the time with which it was compared. */
    baseline_from: string;
    /** End of that time. */
    baseline_to: string;
    /** The services that were examined. */
    service: string[];
};

export type ComplianceItem = {
    /** The name for `required`. */
    id: "login" | "tls" | "retention" | "privacy_rules" | "token_expiry" | "audit_log" | "personal_data";
    /** The name for people. */
    title: string;
    /** `unknown` if Spanhouse has no evidence. */
    state: "passed" | "failed" | "unknown";
    /** The reason for the state. */
    summary: string;
    /** Names of tokens, or of attributes with their services. Never values. */
    details: string[];
};

export type ComplianceList = {
    /** All items, whether they are required or not. */
    items: ComplianceItem[];
    /** Whether each required item has passed. */
    is_compliant: boolean;
    /** What the tenant requires. */
    policy: CompliancePolicy;
    /** The revision of the policy; 0 if none was saved. */
    revision: number;
    /** Why a violation would raise no alert. */
    warnings: string[];
};

export type CompliancePolicy = {
    /** The items whose failure raises an alert. */
    required: ("login" | "tls" | "retention" | "privacy_rules" | "token_expiry" | "audit_log" | "personal_data")[];
    /** For how long spans and log records may stay. */
    max_retention_days: number;
};

export type ConfiguredGroupAnswer = {
    /** Source and name, separated by a semicolon. */
    key: string;
    name: string;
    /** Path of the file, or builtin, analysis or api. */
    source: string;
    /** The file that defines it, also for an analysis. */
    file: string | null;
    interval_ns: number;
    paused: boolean;
    /** The last evaluated instant. */
    evaluated: string | null;
    /** Whether evaluations are overdue. */
    behind: boolean;
    rules: RuleAnswer[];
    /** True once the group is stored, false once it is deleted. */
    configured: boolean;
    /** False if the change does not reach the other members of a failover group. */
    shared: boolean;
};

export type Consumer = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Received messages. A batch counts as the messages that it links to. */
    calls: number;
    errors: number;
    /** Share of the receiving or processing spans that failed, 0 to 1. */
    error_ratio: number;
    name: string;
    type: "service" | "database" | "messaging" | "external" | "user";
    /** Durations of receiving or processing. */
    latency_ns: Latency;
    /** Time from the end of sending to the start of receiving. */
    wait_ns: Latency;
    /** Set if the consumer is behind: p95 of the wait time in the last five minutes of the range, from 30 s on. */
    behind_ns: number | null;
    /** The last minute in which it received a message, nanoseconds since 1970. */
    last_seen: string;
};

export type ConsumerSeries = {
    name: string;
    type: "service" | "database" | "messaging" | "external" | "user";
    received: number[];
    wait_p95_ns: (number | null)[];
};

export type Container = {
    /** Name of the container. */
    name: string;
    /** Why it is not running, such as CrashLoopBackOff. */
    reason: string | null;
    /** Since the pod was created. */
    restarts: number | null;
    /** In the time range. */
    recent_restarts: number | null;
    /** Why it last ended, such as OOMKilled, however long ago. */
    last_termination: string | null;
    /** Cores in use. */
    cpu: number | null;
    /** Cores that it may use. */
    cpu_limit: number | null;
    /** Bytes of the working set. */
    memory: number | null;
    /** Bytes that it may use. */
    memory_limit: number | null;
};

export type ContextAnswer = {
    /** The oldest first. */
    logs: LogRecord[];
    meta: Meta;
};

export type CountsAnswer = {
    step_ns: number;
    /** Start of each step, in nanoseconds since 1970. */
    times: string[];
    /** Number of matching records, including those of groups beyond the limit. */
    total: number;
    /** The same for each step. */
    counts: number[];
    /** Sorted by size. */
    groups: LogGroup[];
    meta: Meta;
};

export type CriticalPaths = {
    traces: number;
    /** Total duration of the critical paths. */
    duration_ns: number;
    /** Sorted by their share. */
    services: ServiceShare[];
    /** The 100 with the greatest share, sorted. */
    operations: OperationShare[];
    meta: Meta;
};

export type CriticalSegment = {
    /** Id of the span, in hexadecimal. */
    span_id: string;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
    /** Nanoseconds since 1970. */
    start: string;
    /** How long the trace waited. */
    duration_ns: number;
};

export type DamagedData = {
    /** Nanoseconds since 1970; null if it can be any time. */
    from: string | null;
    /** End of the affected time, in the format of `from`. */
    to: string | null;
    /** The damage as text for people. */
    message: string;
    /** Names of the tables with damaged parts. */
    tables: string[];
};

export type DamagedPart = {
    /** Nanoseconds since 1970; null if it can be any time. */
    from: string | null;
    /** End of the affected time, in the format of `from`. */
    to: string | null;
    /** The damage as text for people. */
    message: string;
    table: string;
    part: string;
    /** `replaced` means that other parts have its rows, so nothing is lost. */
    state: "unreadable" | "set_aside" | "missing" | "replaced";
    /** Null if unknown. */
    rows: number | null;
};

export type Dashboard = {
    /** Version of this format. */
    version: 1;
    name: string;
    description: string;
    /** Minimum time between two refreshes while data arrives. 0: no refresh. */
    refresh_seconds: number;
    variables: Variable[];
    panels: (PromqlPanel | GaugePanel | GeomapPanel | TablePanel | MetricPanel | LatencyPanel | HeatmapPanel | AnalyzePanel | LogsPanel | ServiceMapPanel | TopologyPanel | AlertsPanel | TextPanel)[];
    /** What an import has left out or changed. */
    notes: string[];
};

export type DashboardAnswer = {
    id: string;
    /** Whether it is part of Spanhouse, and read-only. */
    shipped: boolean;
    /** Nanoseconds since 1970; null if it is shipped. */
    updated: string | null;
    /** Increases with each change. */
    revision: number;
    /** Whether this client may change dashboards. */
    can_write: boolean;
    dashboard: Dashboard;
};

export type DashboardFile = {
    [key: string]: unknown;
};

export type DashboardList = {
    /** Those of the tenant by name, then the shipped ones. */
    dashboards: DashboardSummary[];
    /** Whether this client may change dashboards and saved views. */
    can_write: boolean;
};

export type DashboardSummary = {
    id: string;
    /** Whether it is part of Spanhouse, and read-only. */
    shipped: boolean;
    /** Nanoseconds since 1970; null if it is shipped. */
    updated: string | null;
    name: string;
    description: string;
    panels: number;
};

export type DataUsage = {
    /** Without `cold_bytes`. */
    bytes: number;
    /** What has moved to cold storage. */
    cold_bytes: number;
    /** What new data adds before old data is deleted, estimated from the last 24 hours, or from less if less is stored. Null for less than a minute. */
    bytes_per_day: number | null;
    /** Time of the oldest data, nanoseconds since 1970; null if unknown. */
    oldest: string | null;
};

export type Database = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    calls: number;
    errors: number;
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    latency_ns: Latency;
    /** Sum of the durations. */
    total_ns: number;
    name: string;
    /** As on the service map. A slowdown counts more than usual errors. */
    state: "failing" | "slower" | "ok";
    failure: Failure | null;
    slowdown: Slowdown | null;
    /** Latency in the period of the same length before the range. */
    previous_latency_ns: Latency;
    /** Sorted by calls. */
    callers: Caller[];
};

export type DatabaseAnswer = {
    database: Database;
    points: DatabasePoint[];
    step_ns: number;
    meta: Meta;
};

export type DatabasePoint = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    calls: number;
    errors: number;
    latency_ns: Latency;
};

export type DatabasesAnswer = {
    databases: Database[];
    meta: Meta;
};

export type Deleted = {
    id: string;
};

export type DeletionAnswer = {
    tenant: string;
    spans: number;
    log_records: number;
    /** Copies of spans and log records for `retention_important`. */
    important_copies: number;
    metric_series: number;
    /** Operations that lose their rollups. */
    operations: number;
    quarantine_entries: number;
    /** Parts that are set aside. They cannot be searched, so all are deleted. */
    damaged_parts: number;
    /** The services of the spans and log records. */
    services: string[];
    /** What the deletion does not reach, and which damaged parts it removes. */
    notes: string[];
};

export type DeletionRequest = {
    /** Complete ids of traces. */
    traces: string[] | null;
    /** Filter for spans, log records and labels of metrics. */
    where: string | null;
    /** A service, with its metrics and rollups. */
    service: string | null;
    /** The tenant of the request, to delete all its data. */
    tenant: string | null;
    /** Collectors whose data directory is gone, so that no deletion waits for them again. */
    lost_collectors?: string[];
};

export type DependenciesResponse = {
    dependencies: JaegerDependency[];
};

export type Dependency = {
    /** Name of the node. */
    name: string;
    /** What the node stands for. */
    type: "service" | "database" | "messaging" | "external" | "user";
    /** unknown if it has neither requests nor a check with a known state. */
    status: "healthy" | "degraded" | "unhealthy" | "unknown";
    /** The worst problem, in the words of the list of services. */
    state: "failing" | "delayed" | "slower" | "unknown" | "healthy";
    /** Why it is not healthy, worst first. */
    reasons: string[];
    /** Set if its requests are failing. */
    failure: Failure | null;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** Its checks, worst first. */
    checks: CheckSummary[];
    /** Number of calls on the shortest path from the service to it. */
    depth: number;
};

export type DetectedField = {
    label: string;
    cardinality: number;
    /** One of int, float, boolean, duration, bytes, string. */
    type: string;
    /** The parsers that extract it, or null if it needs none. */
    parsers: string[] | null;
    /** The keys that lead to it in a JSON line. */
    jsonPath: string[] | null;
};

export type DetectedFields = {
    fields: DetectedField[];
    values: string[];
    limit: number;
    warnings: string[];
};

export type DetectedLabel = {
    label: string;
    cardinality: number;
};

export type DetectedLabels = {
    detectedLabels: DetectedLabel[];
};

export type DistributionAnswer = {
    /** Number of nodes that report the value. */
    count: number;
    avg: number;
    min: number;
    max: number;
    p50: number;
    p90: number;
    p99: number;
};

export type DrilldownLimits = {
    limits: {
        [key: string]: boolean | number;
    };
    pattern_ingester_enabled: boolean;
    version: string;
};

export type Durations = {
    /** The mean duration. */
    avg: number;
    /** The shortest duration. */
    min: number;
    /** The longest duration. */
    max: number;
};

export type Edge = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Number of calls. */
    calls: number;
    /** Calls whose client or server span has failed, except renewals of streams. */
    errors: number;
    /** Calls that repeat another call (http.request.resend_count). */
    retries: number;
    /** Durations of the caller's spans, without streams. */
    client_ns: Latency;
    /** Durations of the callee's spans, without streams. */
    server_ns: Latency;
    /** The caller's duration minus the callee's: network and waiting. For messages, the time in queue, from the end of sending to the start of receiving. */
    gap_ns: Latency;
    /** Name of the node that calls. */
    client: string;
    /** Type of the node that calls. */
    client_type: "service" | "database" | "messaging" | "external" | "user";
    /** Name of the node that is called. */
    server: string;
    /** Type of the node that is called. */
    server_type: "service" | "database" | "messaging" | "external" | "user";
    /** messaging: to, from or through a queue. database, external: to a peer that sends no spans. rpc: to a service. internal: to a service, but neither span is a CLIENT or SERVER span. */
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    /** Whether at least 5 % of enough requests failed. `/service-map/slowdowns` also compares with the past. */
    failing: boolean;
    /** Calls without a span of the callee: those to peers that send no spans. */
    unmatched: number;
    /** Distinct trace ids: of the slowest call, of a typical call (the median of the busiest minute, hour or day), and of the slowest failed call. */
    exemplars: string[];
};

export type EdgeAnswer = {
    /** Name of the node that calls. */
    client: string;
    /** Name of the node that is called. */
    server: string;
    /** One for each kind of connection. */
    series: EdgeSeries[];
    /** Length of a step. */
    step_ns: number;
    meta: Meta;
};

export type EdgeOperation = {
    /** Name of the span. */
    operation: string;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Durations of the requests, without streams. */
    latency_ns: Latency;
};

export type EdgeOperations = {
    /** One entry for each called operation. */
    operations: EdgeOperation[];
    meta: Meta;
};

export type EdgePoint = {
    /** Number of calls. */
    calls: number;
    /** Calls whose client or server span has failed, except renewals of streams. */
    errors: number;
    /** Calls that repeat another call (http.request.resend_count). */
    retries: number;
    /** Durations of the caller's spans, without streams. */
    client_ns: Latency;
    /** Durations of the callee's spans, without streams. */
    server_ns: Latency;
    /** The caller's duration minus the callee's: network and waiting. For messages, the time in queue, from the end of sending to the start of receiving. */
    gap_ns: Latency;
    /** Start of the step, nanoseconds since 1970. */
    t: string;
};

export type EdgeSeries = {
    /** Number of calls. */
    calls: number;
    /** Calls whose client or server span has failed, except renewals of streams. */
    errors: number;
    /** Calls that repeat another call (http.request.resend_count). */
    retries: number;
    /** Durations of the caller's spans, without streams. */
    client_ns: Latency;
    /** Durations of the callee's spans, without streams. */
    server_ns: Latency;
    /** The caller's duration minus the callee's: network and waiting. For messages, the time in queue, from the end of sending to the start of receiving. */
    gap_ns: Latency;
    /** How the client reaches the server. */
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
    /** Type of the node that calls. */
    client_type: "service" | "database" | "messaging" | "external" | "user";
    /** Type of the node that is called. */
    server_type: "service" | "database" | "messaging" | "external" | "user";
    /** Trace ids, as on the service map. */
    exemplars: string[];
    /** One for each step. */
    points: EdgePoint[];
};

export type EndedSessions = {
    sessions: number;
};

export type EnrolledHostAnswer = {
    id: string;
    name: string;
    location: string;
};

export type EnrolledHostsAnswer = {
    hosts: EnrolledHostAnswer[];
};

export type EnrolmentAnswer = {
    /** Its name in the list of tokens, where it can be revoked. */
    name: string;
    token: string;
    expires_at: string;
};

export type EnvironmentsAnswer = {
    /** The values for the parameter `environment`, sorted. */
    environments: string[];
    /** The values for the parameter `team` in the selected environment, sorted. */
    teams: string[];
    /** Those whose last data arrived in the range, while another went on for at least five minutes. */
    silent: SilentEnvironment[];
    meta: Meta;
};

export type ErrorAnswer = {
    group: ErrorGroup;
    /** Filter for its spans. If `sources` has logs, it also finds its records. */
    q: string;
    /** Stack trace of the latest exception. */
    stacktrace: string;
    /** Attributes of the sender of that stack trace. */
    resource: {
        [key: string]: string;
    };
    /** Ids of the latest examples that stay for `retention_important`. */
    kept_traces: string[];
    step_ns: number;
    meta: Meta;
};

export type ErrorCause = {
    id: string;
    service: string;
    type: string;
};

export type ErrorChange = {
    before: number;
    after: number;
    /** Examined traces of the window in which a span failed. */
    failed_traces: number;
};

export type ErrorCount = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    count: number;
};

export type ErrorGroup = {
    state: "open" | "resolved" | "muted";
    /** Whether the group is open because a span or log record from after its resolution has it. */
    is_regression: boolean;
    /** When it was resolved or muted, nanoseconds since 1970. */
    changed: string | null;
    /** Who did that; empty without a login. */
    changed_by: string | null;
    /** Hash of the service, type, message and frames. */
    id: string;
    service: string;
    /** Instead of a number, it has the name of the gRPC status or the class. */
    type: string;
    /** Message with ? instead of numbers, ids and quoted texts. An exception without a message has that of its span's status, or else of the caller's status. */
    message: string;
    /** Original message of the latest exception. */
    example: string;
    /** `example` as a short line that keeps its root cause, or its gRPC status. */
    summary: string;
    /** The group that caused it in its latest traces. A list needs `causes`. */
    cause: ErrorCause | null;
    /** The three innermost stack frames without line numbers, the innermost first. */
    frames: string[];
    count: number;
    /** First exception in the time range, nanoseconds since 1970; for the very first, see /api/v1/errors/first. */
    first_seen: string;
    last_seen: string;
    /** Values of service.version. */
    versions: string[];
    /** Names of the spans that recorded the exceptions; at most ten. */
    operations: string[];
    /** Ids of the latest traces; at most five. */
    traces: string[];
    /** Where the exceptions were found. A log record that repeats the exception of a span does not count. */
    sources: ("logs" | "spans")[];
    /** Steps with exceptions. */
    counts: ErrorCount[];
};

export type ErrorState = {
    state: "open" | "resolved" | "muted";
    /** Whether the group is open because a span or log record from after its resolution has it. */
    is_regression: boolean;
    /** When it was resolved or muted, nanoseconds since 1970. */
    changed: string | null;
    /** Who did that; empty without a login. */
    changed_by: string | null;
};

export type ErrorsAnswer = {
    groups: ErrorGroup[];
    /** Number of all groups. */
    total: number;
    /** Number of exceptions in all groups. */
    exceptions: number;
    /** Number of groups in each state, whatever `state` selects. */
    states: {
        open: number;
        resolved: number;
        muted: number;
    };
    step_ns: number;
    meta: Meta;
};

export type EstimatedRange = {
    /** Start of the range. */
    from: string;
    /** End of the range. */
    to: string;
    /** Share of the traces that were matched. */
    share: number;
};

export type EventAnswer = {
    /** When it happened. */
    at: string;
    /** What happened. */
    type: "opened" | "fired" | "resolved" | "severity" | "cause" | "acknowledged" | "notified" | "ended" | "merged" | "split" | "analysis";
    /** The event as text for people. */
    text: string;
};

export type Evidence = {
    /** self: an operation takes longer, without its children. gap: calls spend more time between two services, or messages in a queue. peer: calls to a database or another peer without spans take longer. calls: an operation runs steps more often. errors: more failures begin here. path: an operation leaves out steps or takes new ones. usage: a pod nears its limit of CPU or memory. logs: an operation logs a pattern more often, or no longer logs a usual one. status: a service rejects more requests, as with 401. timeout: a caller gives up sooner than before. pool: a service waits for connections. workers: a slow node occupies the workers of its caller. loop: an event loop is blocked. overlap: fewer calls run in parallel. clients: a slow peer has other work. load: one instance gets more of the calls. restarts: processes started. metric, attribute: a metric or a numeric attribute changed. duration: an operation is faster. */
    type: "self" | "gap" | "peer" | "calls" | "errors" | "path" | "usage" | "logs" | "status" | "timeout" | "pool" | "workers" | "loop" | "overlap" | "clients" | "load" | "restarts" | "metric" | "attribute" | "duration";
    /** The change in one sentence. */
    text: string;
    /** Size of the change in standard deviations; 0 if it has no such test. */
    z: number;
    /** Stored traces of the window that show the change. */
    traces: number;
    /** The operation that changed. */
    operation: string | null;
    /** The service that calls. */
    caller: string | null;
    /** The service that is called. */
    callee: string | null;
    /** The database, queue or host that was called. */
    peer: string | null;
    /** The metric that changed. */
    metric: string | null;
    /** For the first two causes: the reason of failures, or the slow statement or code, as in `text`. */
    detail: string | null;
    /** The file and line of slow code. */
    location: string | null;
    /** Time of each call in the baseline. */
    before_ns: number | null;
    /** Time of each call in the window, or of the slow ones if the others are unchanged. */
    after_ns: number | null;
    /** Additional time of each request that has these calls. */
    added_ns: number | null;
    /** In the baseline: repetitions for calls, a metric's value, and otherwise a ratio. */
    before: number | null;
    /** The same as `before`, in the window. */
    after: number | null;
    /** Usual steps or log patterns that are left out. */
    missing: string[] | null;
    /** Steps or log patterns that are not usual. */
    new: string[] | null;
    /** Filter for the affected spans in the window; empty if there is none. */
    q: string;
    /** For logs: the filter for the log records with the pattern. */
    logs_q: string | null;
    /** PromQL for the chart of the metric. */
    metrics_q: string | null;
    /** Ids of up to three affected traces. */
    examples: string[];
    /** Ids of up to three traces of the baseline, to compare. */
    baseline_examples: string[];
};

export type ExaminedRange = {
    /** Start of the range. */
    from: string;
    /** End of the range. */
    to: string;
    /** Number of examined traces; 0 if rollups were compared instead. */
    traces: number;
    /** Their estimated share of the stored traces. */
    kept: number;
    /** Number of traces that were left out for their many spans. */
    large_traces: number;
};

export type Expectations = {
    status: number | string | (number | string)[];
    headers: string[];
    body: string | null;
    body_excludes: string | null;
    body_matches: string | null;
    body_json: string[];
    records: string[];
    records_include: string[];
    reads: string | null;
    within: string | null;
    lag: number | null;
    certificate: string;
};

export type ExplainedCause = {
    /** A service, database or external host. */
    service: string;
    /** The place that is the cause, if there is one. */
    shared: SharedPlace | null;
    score: number;
    /** Its part of all scores. This is not a probability. */
    share: number;
    /** The strongest evidence in one sentence. */
    text: string;
    /** The filter of the strongest evidence that has one. */
    q: string;
    /** The example traces of that evidence. */
    examples: string[];
    /** The strongest item, what else changed, and up to four weaker items. */
    evidence: Evidence[];
    /** For up to three leading causes: values that most affected spans have, and most others lack. */
    attributes: AttributeDifference[];
};

export type Explanation = {
    /** likely: requests are harmed, and one cause clearly leads. unclear: there is harm or a change, but no such cause. no_change: there is neither. no_data: a range has too few requests, or there was no time to read them. */
    verdict: "likely" | "unclear" | "no_change" | "no_data";
    /** The answer in a few words. */
    headline: string;
    /** The harm, its start, its place, its reason, and its trigger. */
    summary: string;
    /** The parts of the summary. */
    lines: SummaryLine[];
    /** With onset=auto: when the change began, in nanoseconds since 1970. Null if no start stands out. */
    onset: string | null;
    /** Each node once, the most probable first. */
    causes: ExplainedCause[];
    /** The most probable first. */
    triggers: Trigger[];
    /** Operations that fail less often or are faster. */
    improvements: Evidence[];
    /** Null without enough traces in both ranges. */
    latency: LatencyChange | null;
    /** Set if the mix of traffic explains much of the latency's change. */
    mix: MixChange | null;
    /** Null without enough traces in both ranges. */
    errors: ErrorChange | null;
    /** What was left out to answer in time. onset: the search for the start. traces: most of the sample. evidence: some that is not in spans, such as logs. details: some about the causes. comparison: all traces. */
    omitted: ("onset" | "traces" | "evidence" | "details" | "comparison")[];
    baseline: ExaminedRange;
    window: ExaminedRange;
    meta: Meta;
};

export type FailingEdge = {
    /** The earlier error ratio. Null without enough earlier requests. */
    before_ratio: number | null;
    /** The error ratio that counts as failing. */
    after_ratio: number;
    /** Whether `after_ratio` is that of the last five minutes of the range. */
    last_minutes: boolean;
    /** Whether about as many requests failed before, so that nothing has changed. */
    usual: boolean;
    /** Name of the node that calls. */
    client: string;
    /** Type of the node that calls. */
    client_type: "service" | "database" | "messaging" | "external" | "user";
    /** Name of the node that is called. */
    server: string;
    /** Type of the node that is called. */
    server_type: "service" | "database" | "messaging" | "external" | "user";
    /** How the client reaches the server. */
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
};

export type FailingNode = {
    /** The earlier error ratio. Null without enough earlier requests. */
    before_ratio: number | null;
    /** The error ratio that counts as failing. */
    after_ratio: number;
    /** Whether `after_ratio` is that of the last five minutes of the range. */
    last_minutes: boolean;
    /** Whether about as many requests failed before, so that nothing has changed. */
    usual: boolean;
    /** Name of the node. */
    name: string;
    /** What the node stands for. */
    type: "service" | "database" | "messaging" | "external" | "user";
};

export type FailingReceiver = {
    receiver: string;
    since: string;
    response: string;
};

export type Failure = {
    /** The earlier error ratio. Null without enough earlier requests. */
    before_ratio: number | null;
    /** The error ratio that counts as failing. */
    after_ratio: number;
    /** Whether `after_ratio` is that of the last five minutes of the range. */
    last_minutes: boolean;
    /** Whether about as many requests failed before, so that nothing has changed. */
    usual: boolean;
};

export type FailurePath = {
    /** The failed span to which no other failure spread. */
    origin: SpanName;
    /** Type and message of its exception, or the description of its status. */
    message: string;
    /** Failed spans from the origin upwards; at most 1,000. */
    path: SpanName[];
    /** Whether the failure led up to the root span. */
    reached_root: boolean;
};

export type FileTrace = {
    columns: {
        [key: string]: unknown;
    };
    otlp: {
        [key: string]: unknown;
    };
    analysis: TraceFindings;
    calls: CallGroup[];
};

export type FileTraceSummary = {
    trace_id: string;
    root_service: string;
    root_operation: string;
    /** Nanoseconds since 1970. */
    start: string;
    duration_ns: number;
    spans: number;
    errors: number;
};

export type FilterCapabilities = {
    levels: string[];
    operators: string[];
};

export type FilterHint = {
    /** reading: which of two meanings a part has. unknown_attribute: why the result is empty. */
    type: "reading" | "unknown_attribute";
    /** The request parameter with the filter. */
    parameter: string;
    /** The advice as text for people. */
    message: string;
    /** Whole filters with the other meaning, or with names that exist. */
    suggestions: string[];
};

export type FindTraceSummariesResponse = {
    summaries: JaegerTraceSummary[];
};

export type FirstError = {
    /** Id of the group, as in /api/v1/errors. */
    id: string;
    /** Time of the first stored exception, nanoseconds since 1970. */
    first_seen: string;
};

export type FirstErrorsAnswer = {
    groups: FirstError[];
    meta: Meta;
};

export type FleetAnswer = {
    level: "region" | "zone";
    total: MonitorsSummaryAnswer;
    groups: GroupAnswer[];
    links: LinkAnswer[];
};

export type ForecastAnswer = {
    resource: "disk" | "memory";
    /** Empty for memory. */
    mountpoint: string;
    full_at: string;
    remaining_ns: number;
};

export type ForecastPoint = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    value: number;
    low: number;
    high: number;
};

export type GatewayError = {
    /** The status of the answer. */
    httpCode: number;
    message: string;
};

export type GatewayRefusal = {
    error: GatewayError;
};

export type GaugePanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Query the metrics of Spanhouse itself, in the tenant `_spanhouse`. */
    own_metrics: boolean;
    /** The shortest step and `$__interval`, such as `2m`. */
    min_interval: string;
    /** About how many steps the time range has. Default: at most 240. */
    steps: number | null;
    /** A length that replaces that of a live time range, such as `24h`. */
    time_range: string;
    /** How far to move the time range into the past, such as `7d`. */
    time_shift: string;
    queries: Query[];
    /** Of the values: `ns`, `us`, `ms`, `s`, `min`, `h`, `By` (bytes), `%` (0 to 100), `ratio` (0 to 1, shown in percent), or any other text. It can end in `/s`. */
    unit: string;
    /** discriminator enum property added by openapi-typescript */
    type: "gauge";
    /** With an arc from min to max, or only the number. */
    display: "gauge" | "value";
    /** How the values of a series in the time range become one. An instant query has only one. */
    reduce: "last" | "mean" | "min" | "max" | "sum";
    min: number;
    /** Default: 100 %, or a round number above values and thresholds. */
    max: number | null;
    thresholds: Threshold[];
};

export type GeomapPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Query the metrics of Spanhouse itself, in the tenant `_spanhouse`. */
    own_metrics: boolean;
    /** The shortest step and `$__interval`, such as `2m`. */
    min_interval: string;
    /** About how many steps the time range has. Default: at most 240. */
    steps: number | null;
    /** A length that replaces that of a live time range, such as `24h`. */
    time_range: string;
    /** How far to move the time range into the past, such as `7d`. */
    time_shift: string;
    queries: Query[];
    /** Of the values: `ns`, `us`, `ms`, `s`, `min`, `h`, `By` (bytes), `%` (0 to 100), `ratio` (0 to 1, shown in percent), or any other text. It can end in `/s`. */
    unit: string;
    /** discriminator enum property added by openapi-typescript */
    type: "geomap";
    /** How the values of a series in the time range become one. An instant query has only one. */
    reduce: "last" | "mean" | "min" | "max" | "sum";
};

export type GetCapabilitiesResponse = {
    search: SearchCapabilities;
};

export type GetOperationsResponse = {
    operations: JaegerOperation[];
};

export type GetServicesResponse = {
    services: string[];
};

export type GettableAlert = {
    fingerprint: string;
    labels: {
        [key: string]: string;
    };
    annotations: {
        [key: string]: string;
    };
    startsAt: string;
    endsAt: string;
    updatedAt: string;
    generatorURL: string;
    receivers: ReceiverName[];
    status: AlertStatus;
};

export type GettableAlerts = GettableAlert[];

export type GettableGroup = {
    labels: {
        [key: string]: string;
    };
    routeLabels: {
        [key: string]: string;
    };
    receiver: ReceiverName;
    alerts: GettableAlert[];
};

export type GettableGroups = GettableGroup[];

export type GettableReceiver = {
    name: string;
    labels: {
        [key: string]: string;
    };
};

export type GettableSilence = {
    id: string;
    matchers: SilenceMatcher[];
    startsAt: string;
    endsAt: string;
    updatedAt: string;
    createdBy: string;
    comment: string;
    annotations: {
        [key: string]: string;
    };
    status: SilenceStatus;
};

export type GettableSilences = GettableSilence[];

export type GroupAnswer = {
    /** Empty for nodes without a region, and for regions that are too small to be sent. */
    region: string;
    /** Empty at the level `region`, and otherwise as for `region`. */
    zone: string;
    /** By the rules for regions of the topology; `unknown` without nodes. */
    status: "critical" | "degraded" | "unknown" | "healthy";
    nodes_total: number;
    /** Number of nodes with each status. */
    nodes: {
        down: number;
        not_reporting: number;
        unhealthy: number;
        degraded: number;
        healthy: number;
        stopped: number;
    };
    /** Share of the watchers inside the group that reach their node; 1 if none. */
    connectivity: number;
    cpu: DistributionAnswer | null;
    memory: DistributionAnswer | null;
    /** Of the fullest file system of each node. */
    disk: DistributionAnswer | null;
    /** Number of checks with each agreed state. */
    checks: {
        down: number;
        partial: number;
        unknown: number;
        up: number;
        paused: number;
    };
    /** Whether `nodes` of this instance lists nodes of the group. */
    is_local: boolean;
    /** Time of the oldest part of the data. */
    at: string;
    age_ns: number;
    /** Whether a sender of this group has stopped sending. Its last data is shown. */
    is_old: boolean;
    /** Page of the instance that has the nodes; null if local or not configured. */
    url: string | null;
};

export type GroupValue = {
    /** Null for attributes that its series do not have. */
    group: {
        [key: string]: string | null;
    };
    /** Null if there is none in the range. */
    value: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** For percentiles and extremes of histograms: lower bound of the observation, if it is known. */
    low: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** Upper bound of the observation. */
    high: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** The value of the earlier range; null without compare. */
    previous: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** Relative to the earlier value: 0.05 for 5 % more; null from 0. */
    change: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** Verdict on the change; null without both values. */
    verdict: ("up" | "down" | "stable") | null;
};

export type HandoverBody = {
    /** Name of a member. */
    to: string;
};

export type HeatmapAnswer = {
    /** From the shortest duration to the longest, without gaps. */
    rows: HeatmapRow[];
    /** The counts of each step. */
    columns: HeatmapColumn[];
    /** Length of a step. */
    step_ns: number;
    /** Each doubling of the duration has 2^scale rows. */
    scale: number;
    meta: Meta;
};

export type HeatmapColumn = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    /** Number of spans for each row. */
    counts: number[];
};

export type HeatmapPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Default: all services. */
    service: string;
    operation: string;
    /** A filter on spans. */
    q: string;
    /** Only requests, or all spans. */
    spans: "entry" | "all";
    /** discriminator enum property added by openapi-typescript */
    type: "heatmap";
};

export type HeatmapRow = {
    /** Lower bound, which is not included. */
    above_ns: number;
    /** Upper bound, which is included. */
    up_to_ns: number;
    /** Number of spans in all steps. */
    n: number;
    /** Id of the latest trace with such a span; null without exemplars. */
    exemplar: string | null;
};

export type ImportAnswer = {
    id: string;
    /** Whether it is part of Spanhouse, and read-only. */
    shipped: boolean;
    /** Nanoseconds since 1970; null if it is shipped. */
    updated: string | null;
    /** Increases with each change. */
    revision: number;
    /** Whether this client may change dashboards. */
    can_write: boolean;
    dashboard: Dashboard;
    /** What was left out or changed. */
    notes: string[];
};

export type ImportPreview = {
    /** What would be left out or changed. */
    notes: string[];
    /** Syntax errors in queries, which do not prevent an import. Those of Grafana's files are in `notes`. */
    errors: string[];
    /** What would be stored. */
    dashboard: Dashboard;
};

export type ImportantTrace = {
    trace_id: string;
    /** Of the root span, or else of the first span. */
    service: string;
    operation: string;
    /** Nanoseconds since 1970. */
    start: string;
    duration_ns: number;
    spans: number;
    errors: number;
    reasons: ("pinned" | "incident" | "error" | "failed" | "slow")[];
    /** Nanoseconds since 1970; null if it stays until it is unpinned. */
    kept_until: string | null;
};

export type ImportantTraces = {
    traces: ImportantTrace[];
    meta: Meta;
};

export type IncidentAnswer = {
    /** Identifies the incident in paths. */
    id: string;
    /** Whether it lasts, and whether somebody works on it. */
    status: "firing" | "acknowledged" | "resolved";
    /** Whether it is open, but its harm is over. It ends after its alerts. */
    recovering: boolean;
    /** The highest severity of its alerts. */
    severity: "info" | "warning" | "error" | "critical";
    /** The problem in one line. */
    title: string;
    /** When its first alert fired, or its origin took an alert of another incident. */
    started: string;
    /** When its harm began, as far as that is known. */
    began: string;
    /** When its harm ended; null while that lasts. */
    repaired: string | null;
    /** When it was resolved; null while it is open. */
    ended: string | null;
    /** That of the last alert of its harm, once none fires. */
    resolution: ("recovered" | "no data" | "rule deleted" | "expired" | "check deleted" | "host removed" | "replaced" | "accepted" | "retired") | null;
    /** The resolution in words, unless it is a recovery. */
    ending: string;
    /** The nodes at which its harm begins; empty if the calls do not show that. */
    origins: string[];
    /** Number of its alerts. */
    alerts: number;
    /** Names of the affected services. */
    services: string[];
    /** Null unless somebody has acknowledged it. */
    acknowledged: AcknowledgementAnswer | null;
    /** Null unless silences cover it. */
    silenced: SilencedAnswer | null;
    /** Null until one is found. */
    cause: CauseAnswer | null;
    /** The state of the search for its cause. */
    analysis: AnalysisAnswer;
    /** Id of the incident that took over its alerts. */
    merged_into: string | null;
};

export type IncidentDetailsAnswer = {
    /** The incident as lists show it. */
    incident: IncidentAnswer;
    /** The alerts that belong to it. */
    alerts: AlertAnswer[];
    /** Alerts of other incidents that its origins explain too. */
    shared_alerts: AlertAnswer[];
    /** What has happened, the earliest first. */
    history: EventAnswer[];
    /** Incidents of the 24 hours before it with one of its alerts. */
    earlier: IncidentAnswer[];
    /** The messages about it. */
    notifications: NotificationAnswer[];
    /** Whether a limit left out parts of the history. */
    truncated: boolean;
};

export type IncidentRequestAnswer = {
    /** What was requested. */
    action: "analyze" | "split" | "merge";
    /** When it was requested. */
    at: string;
    /** For a split, the id that the new incident gets. */
    new_incident: string | null;
};

export type IncidentsAnswer = {
    /** At most `limit`. */
    incidents: IncidentAnswer[];
    meta: ListMeta;
};

export type IncomingAnswer = {
    /** These requests as one service with an empty name. Null without any. */
    total: Service | null;
    /** Services whose requests are left out, because they probably come from services without spans. */
    helpers: string[];
    meta: Meta;
};

export type InsightAnswer = {
    analysis: string;
    type: string;
    category: string;
    summary: string;
    /** Labels of the series. */
    series: {
        [key: string]: string;
    };
    /** The numbers behind the summary. */
    values: {
        [key: string]: number;
    };
    /** Start of the time range that it concerns. */
    started: string | null;
    ended: string | null;
    /** When it was found. */
    at: string;
    /** Whether the analysis still finds it. */
    current: boolean;
};

export type InsightChart = {
    start: string;
    values: (number | null)[];
    low: (number | null)[] | null;
    high: (number | null)[] | null;
};

export type InsightEntry = {
    kind: "capacity" | "leak" | "trend" | "unusual";
    /** traffic, errors, latency, CPU, memory, heap, disk or connections. */
    measure: string;
    subject: InsightSubject;
    title: string;
    summary: string;
    recommendation: string;
    /** Start of the period, trend or forecast. */
    start: string;
    /** Its end. A forecast ends when the limit is reached. */
    end: string | null;
    unit: "ns" | "ratio" | "By" | "/h" | "";
    /** The value of the worst hour, or the present level. */
    value: number;
    /** The usual value, the level before a trend, or the limit. */
    reference: number | null;
    /** Orders the entries of one kind, highest first. */
    score: number;
    chart: InsightChart;
};

export type InsightSubject = {
    service: string;
    host: string;
    /** Id of the host's agent. */
    node: string;
    /** Set if the data is from a lower tier. */
    region: string;
    /** A mount point, program, container or pool. */
    part: string;
};

export type InsightsAnswer = {
    insights: InsightAnswer[];
    meta: ListMeta;
};

export type InsightsOverview = {
    entries: InsightEntry[];
    /** Number of entries before the limit for each kind. */
    total: number;
    /** Number of series with enough history. */
    examined: number;
    /** Number of series with too little history for some or all methods. */
    learning: number;
    /** Includes those that are learning. */
    unexamined: UnexaminedSeries[];
    /** Share of the work that is done. Below 1, repeat the request. */
    progress: number;
};

export type Inspected = {
    /** Number of rows that the engine read. */
    inspectedSpans: string;
};

export type InstrumentationAnswer = {
    /** The most harmful types come first. */
    findings: InstrumentationFinding[];
    /** Number of examined traces. */
    traces: number;
    /** Examined traces that were not checked for missing parents and broken propagation, because they received a span in the last minute or were only read in part. */
    unsettled_traces: number;
    /** Whether the range may have more traces. */
    is_sample: boolean;
    meta: ListMeta;
};

export type InstrumentationFinding = {
    type: "multiplied_retries" | "tight_timeout" | "abandoned_work" | "missing_service_name" | "missing_spans" | "broken_propagation" | "missing_parent" | "duplicate_spans" | "missing_instance_id" | "long_requests" | "ids_in_names" | "too_many_names" | "too_many_peers" | "wrong_clock" | "missing_version" | "missing_environment";
    /** The first of `services`. */
    service: string;
    /** Several if they all lack a version or an environment, otherwise one. */
    services: string[];
    /** The other service, if the finding is about calls. */
    peer: string | null;
    title: string;
    /** What the spans show. It may contain names that were received. */
    text: string;
    /** Affected spans in the examined traces. */
    count: number;
    /** Null for a finding about metrics. */
    example_trace: string | null;
    example_span: string | null;
    /** The usual remedy, with code between backticks. */
    remedy: string;
};

export type Invitation = {
    /** The link without the address of the server. It cannot be shown again. */
    invitation: string;
};

export type InvitationBody = {
    invitation: string;
};

export type Invited = {
    name: string;
};

export type ItemCounts = {
    span: number;
    log: number;
    metric: number;
};

export type JaegerDependencies = {
    total: number;
    limit: 0;
    offset: 0;
    errors: null;
    data: JaegerDependency[];
};

export type JaegerDependency = {
    parent: string;
    child: string;
    callCount: number;
};

export type JaegerError = {
    /** The status of the answer. */
    code: number;
    msg: string;
};

export type JaegerNames = {
    total: number;
    limit: 0;
    offset: 0;
    errors: null;
    data: string[];
};

export type JaegerOperation = {
    name: string;
    /** Empty for the kind unspecified. */
    spanKind: string;
};

export type JaegerOperations = {
    total: number;
    limit: 0;
    offset: 0;
    errors: null;
    data: JaegerOperation[];
};

export type JaegerRefusal = {
    data: null;
    total: 0;
    limit: 0;
    offset: 0;
    errors: JaegerError[];
};

export type JaegerServiceSummary = {
    name: string;
    spanCount: number;
    /** Spans with the status error. */
    errorSpanCount: number;
};

export type JaegerTraceSummary = {
    traceId: string;
    rootServiceName: string;
    rootOperationName: string;
    minStartTimeUnixNano: string;
    maxEndTimeUnixNano: string;
    spanCount: number;
    /** Spans with the status error. */
    errorSpanCount: number;
    /** Spans whose parent is missing. */
    orphanSpanCount: number;
    /** Sorted by name. */
    services: JaegerServiceSummary[];
};

export type Latency = {
    /** The median. */
    p50: number | null;
    /** The 90th percentile. */
    p90: number | null;
    /** The 95th percentile. */
    p95: number | null;
    /** The 99th percentile. */
    p99: number | null;
    /** The longest duration. */
    max: number | null;
    /** Number of stored values. */
    n: number;
    /** Maximum relative error of the percentiles; 0 if computed from spans. */
    error: number;
};

export type LatencyAnswer = {
    /** One for each group. */
    series: Series[];
    /** Length of a step. */
    step_ns: number;
    /** Maximum relative error of the percentiles; 0 if computed from spans. */
    error: number;
    meta: Meta;
};

export type LatencyChange = {
    /** The percentile that is compared; null for the mean. */
    percentile: number | null;
    before_ns: number;
    after_ns: number;
    /** Change of the time within services. */
    self_ns: number;
    /** Change of the time between services. */
    gap_ns: number;
    /** Change of the time in databases and other peers without spans. */
    peer_ns: number;
    /** Change through more, fewer or other calls. It includes the mix of traffic. */
    calls_ns: number;
};

export type LatencyPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Default: all services. */
    service: string;
    operation: string;
    /** A filter on spans. */
    q: string;
    /** Only requests, or all spans. */
    spans: "entry" | "all";
    /** discriminator enum property added by openapi-typescript */
    type: "latency";
    /** requests and errors are per second, and so is sum in a chart. */
    measure: "requests" | "errors" | "error_rate" | "latency" | "sum";
    /** For the measure sum: a numeric attribute, or alternatives separated by commas. */
    sum: string;
    percentiles: number[];
    /** service, operation, kind, status or attributes, separated by commas; a|b is a, or else b. */
    group_by: string;
    /** request: `operation` and the group `operation` mean the names of requests, such as routes. */
    by: "span" | "request";
    /** Maximum number of groups. */
    limit: number;
    /** value, table and map show the result for the whole time range. */
    display: "chart" | "value" | "table" | "map";
};

export type Line = {
    /** Change of the value per second. */
    slope: number;
    slope_low: number;
    slope_high: number;
    /** Fraction of the variance without the season that the line explains, 0 to 1. */
    r2: number;
    /** The line at the first step that has a value. */
    start: number;
    /** The line at the last step that has a value. */
    end: number;
    /** Change from start to end, relative to the start; null from 0. */
    change: number | null;
    /** Standard deviation of the values from line and season. */
    deviation: number;
};

export type LinkAnswer = {
    source: MonitorsPlaceAnswer;
    target: MonitorsPlaceAnswer;
    /** Number of pairs of a watcher and a node with a known result. */
    watchers: number;
    /** Number of these pairs whose last check succeeded. */
    reachable: number;
    /** Mean duration of those that succeeded. */
    duration_ns: number | null;
};

export type LinkTemplate = {
    name: string;
    type: "attribute" | "frame";
    url: string;
    /** Only for this service. */
    service: string;
    /** For attributes: the key. */
    attribute: string;
    /** For frames: the directory that is removed from paths. */
    source_root: string;
    /** For frames: only files that then begin with this text. */
    file_prefix: string;
};

export type LinkTemplates = {
    templates: LinkTemplate[];
    /** To change the list, send the revision that you have read. */
    revision: number;
};

export type LinkingSpan = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** Id of the span, in hexadecimal. */
    span_id: string;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    name: string;
    /** Whether the span failed. */
    error: boolean;
    /** Nanoseconds since 1970. */
    start: string;
};

export type LinkingSpans = {
    /** At most `limit`. */
    spans: LinkingSpan[];
    meta: Meta;
};

export type ListMeta = {
    /** Number of matching items before the limit. */
    total: number;
    /** Whether a limit left out results. */
    truncated: boolean;
};

export type Location = {
    /** Value of the attribute region_by; null if the resource does not have it. */
    region: string | null;
    /** cloud.availability_zone. */
    zone: string | null;
    /** host.name. */
    host: string | null;
};

export type LocationAnswer = {
    /** Name of the location. */
    location: string;
    /** The outcome of the run. */
    state: "up" | "down" | "unknown";
    /** Whether the result counts as unknown, because all checks of the location fail. */
    faulty: boolean;
    /** When the run was due; null if the location has no fresh result. */
    at: string | null;
    /** How long the run took. */
    duration_ns: number | null;
    /** Type of the error, such as timeout. */
    error: string | null;
    /** The error in words, or that no agent has this location. */
    message: string | null;
    /** The phase that failed. */
    phase: string | null;
    /** Id of the run's trace. */
    trace_id: string | null;
};

export type LocationSeries = {
    location: string;
    /** Share of the runs that were up. */
    success: (number | null)[];
    duration_ns: (number | null)[];
    /** Durations of the phases of HTTP checks. */
    phases_ns: {
        [key: string]: (number | null)[];
    };
};

export type LogGroup = {
    /** Null for records without the attribute. */
    value: string | null;
    /** The value as written in a filter; null also for lists and maps. */
    literal: string | null;
    total: number;
    /** Number of records in each step. */
    counts: number[];
};

export type LogPattern = {
    service: string;
    /** The words of the line, with * for variable ones. */
    pattern: string;
    /** Filter for these records within the selection. */
    q: string;
    records: number;
    /** The highest one. */
    severity: "unspecified" | "trace" | "debug" | "info" | "warn" | "error" | "fatal";
    /** The first 512 bytes of a body. */
    example: string;
    /** First record in the time range, nanoseconds since 1970. */
    first_seen: string;
    last_seen: string;
    /** With `release`: records of the other versions. */
    other_versions: number | null;
    /** With `release`: whether they logged only other patterns. */
    is_new: boolean | null;
    /** With `compare`: traces with the pattern. */
    difference: ShareDifference | null;
};

export type LogRecord = {
    /** Sorted as text, ids are in the order of time, and then of sending. */
    id: string;
    /** Nanoseconds since 1970. */
    time: string;
    /** The record's own time, if that comes from a wrong clock. `time` is then the arrival. */
    reported_time: string | null;
    service: string;
    severity: "unspecified" | "trace" | "debug" | "info" | "warn" | "error" | "fatal";
    /** From 1 to 24 as in OTLP, or 0. */
    severity_number: number;
    /** The sender's name of the severity. */
    severity_text: string;
    body: string;
    /** The line of JSON as it was sent, if it is stored and `body` is only its message. */
    line: string | null;
    /** Name of the event; empty for ordinary records. */
    event: string;
    trace_id: string | null;
    span_id: string | null;
    /** Name of the instrumentation scope, which is usually that of the logger. */
    scope: string;
    /** Bytes are in base64. Numbers that a double cannot hold are text. */
    attributes: {
        [key: string]: unknown;
    };
    /** Attributes of the sender. */
    resource: {
        [key: string]: unknown;
    };
    /** Whether a value had more than 2 MiB, or the record over 1,024 attributes. */
    truncated: boolean;
};

export type LogsAnswer = {
    /** Parameter `cursor` of the next page; null on the last one. */
    cursor: string | null;
    /** Set if the time was over before the page was full: how far the search came, in nanoseconds since 1970. `cursor` continues there. */
    searched_until: string | null;
    meta: Meta;
    logs: LogRecord[];
    /** With `answer_after`, the first page of a search for a long hexadecimal id can have only this: the records that an index finds at once. The following pages have them again, in order with all others. */
    preview: LogRecord[] | null;
};

export type LogsPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "logs";
    /** A filter on log records. */
    q: string;
    /** The newest records, their number over time by severity, or their most frequent patterns. */
    display: "records" | "counts" | "patterns";
};

export type LokiAnswer = {
    status: "success";
    /** `resultType` and `result` of a query, names or values of labels, or the labels of streams. */
    data: {
        [key: string]: unknown;
    } | string[] | {
        [key: string]: string;
    }[];
    /** Why the result may be incomplete or unexpected. */
    warnings: string[];
};

export type LokiPattern = {
    pattern: string;
    level: string;
    /** Start of a step in unix seconds, and its number of records. */
    samples: [
        number,
        number
    ][];
};

export type LokiPatterns = {
    status: "success";
    data: LokiPattern[];
    warnings: string[];
};

export type LostCalls = {
    client: string;
    client_type: "service" | "database" | "messaging" | "external" | "user";
    server: string;
    server_type: "service" | "database" | "messaging" | "external" | "user";
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
    calls: number;
    /** The last minute with a call, nanoseconds since 1970. */
    minute: string;
    /** Id of a trace with a call in that minute. */
    trace: string;
};

export type MapDiff = {
    /** Edges that only the later window has. */
    new: SeenEdge[];
    /** Edges that only the earlier window has. */
    gone: SeenEdge[];
    /** Edges whose rate, errors or latency differ. */
    changed: ChangedEdge[];
    /** Number of edges in both windows without a significant change. */
    unchanged: number;
    /** Number of edges in both windows with fewer than min_calls stored calls in one. Rare edges of one window count too if calls of the other are missing or estimated. */
    not_compared: number;
    /** The earlier window, in whole minutes. */
    base: RangeAnswer;
    /** meta.completeness of the earlier window. */
    base_completeness: number;
    /** meta.sampling of the earlier window. */
    base_sampling: Sampling | null;
    /** meta.left_out of the earlier window. */
    base_left_out: RangeAnswer | null;
    meta: Meta;
};

export type MapSlowdowns = {
    /** Nodes that are slower. */
    nodes: SlowNode[];
    /** Edges that are slower. */
    edges: SlowEdge[];
    /** Nodes that are failing. */
    failing_nodes: FailingNode[];
    /** Edges that are failing. */
    failing_edges: FailingEdge[];
    meta: Meta;
};

export type MatchingTrace = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** Service of the root span. */
    root_service: string;
    /** Name of the root span. */
    root_operation: string;
    /** Whether the root span is missing; root_service and root_operation are then those of the earliest span. */
    root_missing: boolean;
    /** Start of its earliest span, nanoseconds since 1970. */
    start: string;
    /** Time between the start of its earliest span and the latest end. */
    duration_ns: number;
    /** Number of spans. */
    spans: number;
    /** Number of failed spans. */
    errors: number;
    /** Sorted by name. */
    services: string[];
    /** Spans with corrected times. A span with a wrong clock, and an imported one that is older than 30 days and its retention, starts at its arrival. A negative duration becomes 0. */
    corrected_spans: number;
    /** Spans of which a part was dropped: the middle of values larger than 2 MiB, and attributes, events and links after the first 1,024. The OTLP fields for dropped items include them. */
    truncated_spans: number;
    /** Id of the first span that matches; null without the parameters matching_span and columns. */
    matching_span: string | null;
    /** The first 256 characters of each of `columns`, from the first matching span that has it, or else from the first other span. null if no span has it. */
    values: (string | null)[];
    /** With `entry`: whether spans are still expected. */
    arriving: boolean | null;
    /** Null without the parameter entry, or without a server span. */
    entry: TraceEntry | null;
};

export type Me = {
    /** Whether reading needs credentials. */
    access: "open" | "required";
    /** How the client was identified. It was not if this is local or anonymous. */
    method: "password" | "provider" | "token" | "proxy" | "certificate" | "owner" | "local" | "anonymous";
    name: string;
    roles: string[];
    /** The groups that a provider or proxy has named. */
    groups: string[];
    /** The tenant of this request, also if no role allows it. */
    tenant: string;
    /** Those that the roles allow to read. For roles of all: those with data. */
    tenants: string[];
    /** What the client may do in the tenant of this request. */
    actions: string[];
    /** False if no user has been created yet. */
    has_users: boolean;
    /** What `spanhouse users` needs to find the store. Clients on other machines get no path. */
    store_flag: string;
    /** Whether the client uses https, or is on the machine of Spanhouse. */
    is_encrypted: boolean;
    /** Whether the client may store secrets, which stay plain text. */
    should_encrypt_secrets: boolean;
    provider: ProviderAnswer | null;
};

export type MemberAnswer = {
    name: string;
    url: string;
    /** `unknown` if it is not reachable. */
    role: "primary" | "standby" | "witness" | "unknown";
    /** Whether it has responded in the last 15 seconds. */
    reachable: boolean;
    /** Whether it is reachable and votes. It does not in its first 15 seconds. */
    voting: boolean;
    votes_for: string | null;
    last_seen: string | null;
    /** Why the last request to it failed, for example because its list differs. */
    error: string | null;
    /** Of its checks, rules, SLOs and receivers, as EPOCH.NUMBER. Null if none is known. */
    version: string | null;
};

export type MergeBody = {
    /** Its id. */
    incident: string;
};

export type Meta = {
    /** Rows that ClickHouse read. */
    rows_read: number;
    /** Milliseconds between the request and its response. */
    elapsed_ms: number;
    /** When the newest stored data arrived, in nanoseconds since 1970; null if nothing is stored. */
    freshness: string | null;
    /** Set if acknowledged data is not stored yet: the answer has all that arrived before this time, in nanoseconds since 1970. */
    complete_until: string | null;
    /** Set by a query service without a collector: for how long collectors gather data before they insert it. Their backlog, which it does not know, adds to this. */
    delay_ms: number | null;
    /** Whether a limit left out results. Further pages do not count as left out. */
    truncated: boolean;
    /** The time range that was read, if it was widened. */
    effective: RangeAnswer | null;
    /** Share of the SERVER and CONSUMER spans with a parent whose parent is stored; 1 if there are none. Spans that wait for a new rollup of their minute lower it, because their calls are missing. */
    completeness: number | null;
    /** The finest rollup that was read: minute, five_minutes, hour or day; raw if spans or matched calls were read instead. */
    tier: ("raw" | "minute" | "five_minutes" | "hour" | "day") | null;
    /** All rollups that were read. Coarser ones cover whole hours or days of the range and give the same sums. */
    tiers: ("raw" | "minute" | "five_minutes" | "hour" | "day")[] | null;
    /** Set if percentiles of metrics were estimated from sketches: the greatest relative error of the two values between which a percentile lies. */
    error: number | null;
    /** Set if the range begins before the retention of the data that answers it, such as spans or logs: earlier data is deleted. Nanoseconds since 1970. */
    kept_from: string | null;
    /** Set if data has expired or is late, or only coarser rollups remain: what this means, for people. */
    warnings: string[] | null;
    /** Set if a filter has two readings, or finds nothing and names an attribute that no data has. */
    hints: FilterHint[] | null;
    /** Set if points of the metric were dropped because of `max_series`. */
    refused: string | null;
    /** Set if the result may lack data, because files are damaged. */
    damage: DamagedData | null;
    /** Set if spans were sampled. Counts, rates, ratios and percentiles are then weighted to estimate the traffic before sampling; the n of latencies remains the number of stored values. On service maps, this counts calls, not requests. */
    sampling: Sampling | null;
    /** The end of the range that is not rolled up yet. Its calls were matched for this request. */
    live: RangeAnswer | null;
    /** Set if the end of the range has too many calls to match them for this request. They are missing and appear once they are rolled up, within about two minutes. */
    left_out: RangeAnswer | null;
    /** Set if calls are estimated from a sample of traces: the newest ones until they are rolled up, or all of a large map with `q` or `group_by`, or of a topology. Waits in queues are unknown, and rare edges and messages that waited long may be missing. */
    estimated: EstimatedRange | null;
    /** Set if calls to hosts ended in the last seconds: how many are left out until it is known whether a service received them. */
    waiting: number | null;
    /** Set if calls are left out that may belong to the requested environment: how many. Their service runs in several, and they were stored without one. */
    without_environment: number | null;
    /** For the part before `live`: spans that arrived before this time are rolled up, later ones follow within seconds. Nanoseconds since 1970. */
    rolled_up: string | null;
};

export type MetricAttribute = {
    /** Name for group_by and q, where it is written as point."…" or resource."…". */
    name: string;
    scope: "point" | "resource";
    key: string;
    /** Number of series that have it. */
    series: number;
    /** The values with the most series, at most 10. */
    values: string[];
    /** Number of distinct values. */
    values_total: number;
};

export type MetricAttributeValue = {
    value: string;
    /** Number of series that have it. */
    series: number;
};

export type MetricAttributeValuesAnswer = {
    values: MetricAttributeValue[];
    /** Number of values without the limit. */
    total: number;
    /** Number of series that have the attribute. */
    series: number;
    meta: Meta;
};

export type MetricAttributesAnswer = {
    attributes: MetricAttribute[];
    /** Number of attributes without the limit. */
    total: number;
    meta: Meta;
};

export type MetricEntry = {
    name: string;
    type: "gauge" | "sum" | "histogram" | "exponential_histogram" | "summary";
    unit: string;
    /** The latest description that was sent. */
    description: string;
    /** Whether it is a sum that falls only when counting starts again. */
    monotonic: boolean;
    /** Temporalities of its series. */
    temporalities: ("unspecified" | "delta" | "cumulative")[];
    /** Services that send it, at most 100. */
    services: string[];
    services_total: number;
    /** Number of series: its cardinality. */
    series: number;
    /** When the first data point arrived, nanoseconds since 1970. */
    first_seen: string;
    last_seen: string;
    /** Whether it has as many series as `max_series` allows: new series are rejected. */
    full: boolean;
    /** If it is full, the services that this concerns; empty for all. */
    limited_services: string[];
    /** Data points of new series that were rejected in the hours of the range. */
    refused: number;
    /** In what other metrics with this name differ (monotonic: other sums). Queries have to specify it. */
    conflicts: ("type" | "unit" | "monotonic")[];
};

export type MetricInfo = {
    name: string;
    type: "gauge" | "sum" | "histogram" | "exponential_histogram" | "summary";
    unit: string;
    /** Whether it is a sum that falls only when counting starts again. */
    monotonic: boolean;
    /** Temporalities of its series. They give the same results. */
    temporalities: ("unspecified" | "delta" | "cumulative")[];
    description: string;
    /** The requested aggregation, or the default of the type. */
    aggregation: string;
    /** All aggregations of the type; pNN stands for every percentile. */
    aggregations: string[];
    /** Function of the values of each series in a step; null for histograms and summaries. */
    over_time: string | null;
    /** Unit of the values. */
    value_unit: string;
};

export type MetricPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "metric";
    metric: string;
    /** Only needed if several metrics share the name, like the next two. */
    metric_type: string;
    metric_unit: string;
    monotonic: "" | "true" | "false";
    aggregation: string;
    group_by: string;
    q: string;
    limit: number;
    /** value, table and map show the last value of each series. */
    display: "chart" | "value" | "table" | "map";
};

export type MetricPoint = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    /** Null if there is none in the step. */
    value: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** For percentiles and extremes of histograms: lower bound of the observation, if it is known. */
    low: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** Upper bound of the observation. */
    high: number | ("NaN" | "Infinity" | "-Infinity") | null;
    /** The value of the earlier step; null without compare. */
    previous: number | ("NaN" | "Infinity" | "-Infinity") | null;
};

export type MetricPromqlAnswer = {
    metric: MetricInfo;
    /** Each value covers five minutes. */
    query: string;
};

export type MetricSeries = {
    /** Null for attributes that its series do not have. */
    group: {
        [key: string]: string | null;
    };
    points: MetricPoint[];
};

export type MetricsQueryAnswer = {
    metric: MetricInfo;
    groups: GroupValue[];
    /** The earlier range; null without compare. */
    compared_with: RangeAnswer | null;
    meta: Meta;
};

export type MetricsRangeAnswer = {
    metric: MetricInfo;
    series: MetricSeries[];
    step_ns: number;
    /** Number of steps in the moving average; 1 without one. */
    averaged_steps: number;
    /** The earlier range; null without compare. */
    compared_with: RangeAnswer | null;
    meta: Meta;
};

export type MissingParent = {
    /** Id of the span, in hexadecimal. */
    span_id: string;
    /** Spans that name it as their parent. */
    children: SpanName[];
};

export type MixChange = {
    /** The change if each operation took as long as in the baseline. */
    added_ns: number;
    service: string;
    /** The operation whose share of the requests matters most. */
    operation: string;
    /** Its share in the baseline. */
    before: number;
    after: number;
    text: string;
};

export type MonitorsPlaceAnswer = {
    /** Empty for nodes without a region, and for regions that are too small to be sent. */
    region: string;
    /** Empty at the level `region`, and otherwise as for `region`. */
    zone: string;
};

export type MonitorsSummaryAnswer = {
    /** By the rules for regions of the topology; `unknown` without nodes. */
    status: "critical" | "degraded" | "unknown" | "healthy";
    nodes_total: number;
    /** Number of nodes with each status. */
    nodes: {
        down: number;
        not_reporting: number;
        unhealthy: number;
        degraded: number;
        healthy: number;
        stopped: number;
    };
    /** Share of the watchers inside the group that reach their node; 1 if none. */
    connectivity: number;
    cpu: DistributionAnswer | null;
    memory: DistributionAnswer | null;
    /** Of the fullest file system of each node. */
    disk: DistributionAnswer | null;
    /** Number of checks with each agreed state. */
    checks: {
        down: number;
        partial: number;
        unknown: number;
        up: number;
        paused: number;
    };
};

export type Network = {
    total_peers: number;
    healthy_peers: number;
    degraded_peers: number;
    unhealthy_peers: number;
    /** Mean of the median latencies of all peers with requests; 0 if there are none. */
    average_latency_ns: number;
    /** Share of known links that work; 1 without links. A link leads from one node to another, both of them present in the range. It works if a call in the range succeeded. It is known if it works, or if it had min_calls calls in one of the windows. */
    connectivity: number;
    /** The time that the answer describes, nanoseconds since 1970. */
    last_updated: string;
};

export type NewEdgeAnswer = {
    /** Name of the node that calls. */
    client: string;
    /** Name of the node that is called. */
    server: string;
};

export type NewEnrolment = {
    /** For how long agents can enrol; at most 30 days. */
    expires: string;
    /** The only location of the agents; by default any. */
    location: string;
    /** Whether the agents may send the metrics of Prometheus targets. */
    scraping: boolean;
};

export type NewToken = {
    name: string;
    /** viewer, editor, admin or sender; with @TENANT for one tenant, else for all. */
    roles: string[];
    /** How long the token is valid; by default until it is revoked. */
    expires: string | null;
};

export type NewUser = {
    name: string;
    /** viewer, editor, admin or sender; with @TENANT for one tenant, else for all. */
    roles: string[];
};

export type NewVersionAnswer = {
    /** Name of the service. */
    service: string;
    /** The environment in which it appeared. */
    environment: string;
    /** Value of service.version. */
    version: string;
    /** When it first appeared. */
    since: string;
};

export type Node = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Name of the node. */
    name: string;
    /** What the node stands for. */
    type: "service" | "database" | "messaging" | "external" | "user";
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Whether at least 5 % of enough requests failed. `/service-map/slowdowns` also compares with the past. */
    failing: boolean;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** SERVER and CONSUMER spans whose parent is not stored: calls from unknown clients. */
    unmatched: number;
    /** The name for drawings: control characters are replaced, and a blank name is (no name). */
    readonly label: string;
};

export type NodeAnswer = {
    /** service.instance.id of the agent, which is the label `instance` in PromQL. */
    id: string;
    /** The host name, or else the id. */
    name: string;
    status: "down" | "not_reporting" | "unhealthy" | "degraded" | "healthy" | "stopped";
    /** Why the node is not healthy, worst first. */
    reasons: string[];
    location: string;
    region: string;
    zone: string;
    /** Address at which watchers check the node. */
    address: string;
    os: string;
    /** Version of the agent. */
    version: string;
    /** Types of checks that the agent can run, and `secrets`; none if it is too old. */
    capabilities: string[];
    /** Version of the checks that the agent runs. */
    checks_version: string;
    /** URL to which the agent sends. */
    collector: string;
    last_report: string;
    /** Time between two reports. */
    interval_ns: number;
    /** Used share from 0 to 1, as the mean of five minutes; null without points. */
    cpu: number | null;
    /** Used share, as for `cpu`. */
    memory: number | null;
    /** Used share of the fullest file system, as for `cpu`. */
    disk: number | null;
    /** What will be full within 30 days, earliest first. */
    forecasts: ForecastAnswer[];
    watchers: WatcherAnswer[];
};

export type NodeCapacity = {
    /** Number of connections that the peer accepts. */
    connections: number | null;
    host_cpus: number | null;
    host_memory_bytes: number | null;
};

export type NodeDetailAnswer = {
    /** service.instance.id of the agent, which is the label `instance` in PromQL. */
    id: string;
    /** The host name, or else the id. */
    name: string;
    status: "down" | "not_reporting" | "unhealthy" | "degraded" | "healthy" | "stopped";
    /** Why the node is not healthy, worst first. */
    reasons: string[];
    location: string;
    region: string;
    zone: string;
    /** Address at which watchers check the node. */
    address: string;
    os: string;
    /** Version of the agent. */
    version: string;
    /** Types of checks that the agent can run, and `secrets`; none if it is too old. */
    capabilities: string[];
    /** Version of the checks that the agent runs. */
    checks_version: string;
    /** URL to which the agent sends. */
    collector: string;
    last_report: string;
    /** Time between two reports. */
    interval_ns: number;
    /** Used share from 0 to 1, as the mean of five minutes; null without points. */
    cpu: number | null;
    /** Used share, as for `cpu`. */
    memory: number | null;
    /** Used share of the fullest file system, as for `cpu`. */
    disk: number | null;
    /** What will be full within 30 days, earliest first. */
    forecasts: ForecastAnswer[];
    watchers: WatcherAnswer[];
    /** The minutes of the last hour that have points, oldest first. */
    history: UsageAnswer[];
};

export type NodesAnswer = {
    nodes: NodeAnswer[];
    /** Number of nodes that match all filters except `status`. */
    statuses: {
        down: number;
        not_reporting: number;
        unhealthy: number;
        degraded: number;
        healthy: number;
        stopped: number;
    };
    meta: ListMeta;
};

export type NotificationAnswer = {
    /** Identifies the notification. */
    id: string;
    /** Name of the receiver. */
    receiver: string;
    /** Why it was created. */
    reason: "changed" | "resolved" | "past" | "repeated" | "escalated" | "flapping" | "test" | "failure" | "report";
    /** Whether it reports firing alerts, or their end. */
    status: "firing" | "resolved";
    /** The state of its delivery. */
    outcome: "due" | "delivered" | "failed" | "superseded" | "skipped";
    /** Why this member of a group has not sent it. */
    not_sent_because: string | null;
    /** Whether an integration has refused it and not accepted it since. */
    failing: boolean;
    /** The problem in one line. */
    title: string;
    /** The cause that it names, or an empty text. */
    cause: string;
    /** When it was created. */
    created: string;
    /** When its delivery ended; null until then. */
    finished: string | null;
    /** The labels by which its alerts were grouped. */
    group_labels: {
        [key: string]: string;
    };
    /** Number of its alerts. */
    alerts: number;
    /** Names of its alerts. */
    alert_names: string[];
    /** Ids of the incidents that it reports. */
    incidents: string[];
    /** The attempts to deliver it. */
    attempts: AttemptAnswer[];
};

export type NotificationsAnswer = {
    notifications: NotificationAnswer[];
    /** Names of all configured receivers. */
    receivers: string[];
    meta: ListMeta;
};

export type Operation = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Share of requests with errors, 0 to 1; 0 without requests. */
    error_ratio: number;
    /** SERVER spans with an HTTP status from 400 to 499, or a gRPC equivalent. */
    client_errors: number;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** Start of its first span of any kind in the range, nanoseconds since 1970. */
    first_seen: string;
    /** Start of its last span. Without spans in the range, both times lie before it. */
    last_seen: string;
    /** Null without `compare`, or without requests in that period. */
    previous: Previous | null;
    /** What stands out, the worst first. Null without `compare`. */
    marks: ("failing" | "silent" | "slower" | "new")[] | null;
    /** Set with the mark `failing`. */
    failure: Failure | null;
    /** Set with the mark `slower`. */
    slowdown: Slowdown | null;
    /** Name of the span. */
    operation: string;
    /** Kind of the span. */
    kind: "unspecified" | "internal" | "server" | "client" | "producer" | "consumer";
    /** request: at least half of its spans are requests. call: other CLIENT and PRODUCER spans. step: the rest. Only requests can be silent. */
    role: "request" | "call" | "step";
    /** Names of its spans. With `by=request`, they can differ from its name. */
    span_names: string[];
};

export type OperationShare = {
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
    /** Kind of the span. */
    kind: string;
    /** Time in which the trace waited for this operation, not for its children. */
    critical_ns: number;
    /** Share of the critical paths: the possible gain. */
    share: number;
    /** Time in which none of the children of its spans was running. */
    self_ns: number;
    /** Number of spans. */
    spans: number;
    /** Number of traces with the operation on their critical path. */
    traces: number;
};

export type OperationsAnswer = {
    /** The values for `environment`. Null without `compare`. */
    environments: string[] | null;
    /** The previous period. Null without `compare`. */
    previous: RangeAnswer | null;
    meta: Meta;
    /** One entry for each operation. */
    operations: Operation[];
};

export type OutgoingCall = {
    /** Name of the span. */
    operation: string;
    /** Kind of the span. */
    kind: "unspecified" | "internal" | "server" | "client" | "producer" | "consumer";
    /** Services, databases, queues and hosts, the most frequent first. */
    targets: string[];
};

export type OutlineRow = {
    /** Id of the span, in hexadecimal. */
    span_id: string;
    /** Number of its ancestors. */
    depth: number;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
    /** The statement or route of a call, without values and lists of columns, or the name. */
    label: string;
    /** Kind of the span. */
    kind: string;
    /** Time from the start of the trace to that of the span, with corrected clocks. */
    offset_ns: number;
    /** Duration of the span. */
    duration_ns: number;
    /** Whether it has failed, by its status or its attributes. */
    failed: boolean;
    /** Number of equal spans that the row stands for. */
    count: number;
    /** Sum of their durations. */
    total_ns: number;
    /** Their first start and last end, from the start of the trace. */
    extent_ns: number[];
    /** 0 for the most important row: failures, then the critical path, then the rest. */
    rank: number;
};

export type OverrideBody = {
    paused: boolean;
    threshold: number | null;
    receivers: string[];
};

export type Partition = {
    /** Names of the peers of each part, the largest part first. */
    parts: string[][];
    /** Number of calls between the parts in the previous window. */
    calls: number;
    /** The latest minute with such a call, nanoseconds since 1970. */
    last_minute: string;
    /** The edges with the most of these calls, at most 20. */
    lost: LostCalls[];
};

export type PasswordBody = {
    password: string;
    invitation: string;
    current_password: string;
};

export type PathDifference = {
    /** Service and name of each span from the root to these; of a call, its step. */
    path: string[];
    /** The totals of the examined trace. */
    trace: PathTotals;
    /** Medians, if there are several base traces. */
    base: PathTotals;
    /** Share of the base traces that have such spans. */
    present: number;
    /** How much longer these spans took than in the base; negative if less. */
    slower_ns: number;
};

export type PathTotals = {
    /** Number of spans. */
    spans: number;
    /** Number of failed spans. */
    errors: number;
    /** Time in which none of their children was running. */
    self_ns: number;
};

export type PatternsAnswer = {
    /** New and significant ones first, then the most frequent. */
    patterns: LogPattern[];
    /** Records of patterns beyond the limit, or beyond the 20,000 most frequent shapes. */
    other: number;
    /** All selected records; with `release` or `compare`, of that version or sample. */
    records: number;
    release: ComparedRelease | null;
    comparison: ComparedTraces | null;
    meta: Meta;
};

export type PersonalAttribute = {
    place: "span" | "log" | "metric" | "resource";
    name: string;
    reason: string;
    /** A part of a value. */
    example: string;
    /** Items of the sample in which it looks personal. */
    count: number;
    /** The services of these items. */
    services: string[];
    /** A line of YAML that protects it. */
    rule: string;
    /** Whether the rules in force change or remove all these values in new data. */
    is_covered: boolean;
};

export type Pod = {
    /** Name of the pod. */
    name: string;
    /** Kubernetes namespace. */
    namespace: string;
    /** Name of its cluster. */
    cluster: string;
    /** Tells apart pods of one name, as in a StatefulSet. Empty if it is not reported. */
    uid: string;
    /** Name of the node on which it runs. */
    node: string;
    /** running: the readiness of its containers is not reported. gone: it is no longer reported, but other pods are. unknown: its phase is unknown or not reported, or its node is not ready. */
    state: "failed" | "not_ready" | "pending" | "unknown" | "running" | "ready" | "succeeded" | "gone";
    /** When it was last reported. */
    last_seen: string;
    /** The state of each container. */
    containers: Container[];
};

export type PodsAnswer = {
    /** Those that have restarted first and those that are gone last, by state. */
    pods: Pod[];
    /** The latest first. */
    events: WarningEvent[];
    /** What was read: at most the last day of the time range. */
    range: RangeAnswer;
    meta: Meta;
};

export type Point = {
    /** Start of the step, nanoseconds since 1970. */
    t: string;
    /** Number of stored durations. Those of streams do not count as the latency of requests. */
    n: number;
    /** Number of spans before sampling. */
    requests: number;
    /** Number of failed spans. */
    errors: number;
    /** Responses with a 4xx status. Null if computed from spans. */
    client_errors: number | null;
    /** The longest duration. */
    max: number | null;
} & {
    [key: string]: number | null;
};

export type PostableAlert = {
    labels: {
        [key: string]: string;
    };
    annotations?: {
        [key: string]: string;
    };
    startsAt?: string;
    endsAt?: string;
    generatorURL: string | null;
};

export type PostableAlerts = PostableAlert[];

export type PostableSilence = {
    id: string | null;
    matchers: SilenceMatcher[];
    /** The default is now. */
    startsAt?: string;
    endsAt: string;
    createdBy: string;
    comment: string;
    annotations?: {
        [key: string]: string;
    };
};

export type PreviewBody = {
    rule: SimpleRuleBody | null;
    id: string | null;
    /** Another threshold for a built-in rule. */
    threshold: number | null;
};

export type Previous = {
    /** Number of requests. */
    requests: number;
    /** Share of the requests that failed. */
    error_ratio: number;
    /** Number of requests with a 4xx status. */
    client_errors: number;
    /** Durations of the requests. */
    latency_ns: Latency;
};

export type PrimaryAnswer = {
    /** Of the answering instance. `single`: it has no `members`, and sends notifications itself. */
    state: "single" | "primary" | "standby" | "no primary";
    /** Name of the answering instance. */
    member: string | null;
    primary: string | null;
    /** Number of the election that the primary has won. */
    epoch: number | null;
    /** Since when this member is primary, or since when there is none. */
    since: string | null;
    /** Number of votes that a primary needs. */
    majority: number;
    /** In failover order. */
    members: MemberAnswer[];
    /** Why this member cannot change checks, rules, SLOs and receivers now. */
    read_only_because: string | null;
};

export type PrivacyFindings = {
    sampled: ItemCounts;
    findings: PersonalAttribute[];
    /** Whether there are more than 200. */
    truncated: boolean;
};

export type PrivacyPreview = {
    sampled: ItemCounts;
    dropped: ItemCounts;
    /** The most frequent first. */
    changes: ChangedAttribute[];
    /** Whether more than 200 attributes change. */
    truncated: boolean;
    /** About rules that probably have no effect. */
    warnings: string[];
};

export type PrivacyRules = {
    /** Those of the file, of the preset, and the saved ones. */
    rules: RuleInForce[];
    /** The saved rules. */
    text: string;
    revision: number;
    /** About rules that probably have no effect. */
    warnings: string[];
};

export type ProblemDetails = {
    type: string;
    title: string;
    status: number;
    detail: string;
    /** Path of the request. */
    instance: string;
    /** Name of the invalid parameter. */
    parameter: string | null;
    /** Position of the error in the parameter's value, from 0. */
    position: number | null;
    /** Allowed parameters, values or methods. */
    allowed: string[] | null;
} & {
    [key: string]: unknown;
};

export type Producer = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    calls: number;
    errors: number;
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    name: string;
    type: "service" | "database" | "messaging" | "external" | "user";
    /** Durations of sending. */
    latency_ns: Latency;
};

export type PrometheusError = {
    status: "error";
    errorType: "bad_data" | "execution" | "timeout" | "unavailable" | "internal" | "unauthorized" | "forbidden";
    error: string;
};

export type PromqlPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Query the metrics of Spanhouse itself, in the tenant `_spanhouse`. */
    own_metrics: boolean;
    /** The shortest step and `$__interval`, such as `2m`. */
    min_interval: string;
    /** About how many steps the time range has. Default: at most 240. */
    steps: number | null;
    /** A length that replaces that of a live time range, such as `24h`. */
    time_range: string;
    /** How far to move the time range into the past, such as `7d`. */
    time_shift: string;
    queries: Query[];
    /** Of the values: `ns`, `us`, `ms`, `s`, `min`, `h`, `By` (bytes), `%` (0 to 100), `ratio` (0 to 1, shown in percent), or any other text. It can end in `/s`. */
    unit: string;
    /** discriminator enum property added by openapi-typescript */
    type: "promql";
};

export type ProviderAnswer = {
    name: string;
};

export type Query = {
    /** PromQL. */
    expr: string;
    /** Name of a series, with `{{label}}` for its labels. Default: all labels. */
    legend: string;
    /** Evaluate it only at the end of the time range. */
    instant: boolean;
    /** Replaces `min_interval`, and is the interval of the points that `$__rate_interval` assumes. */
    min_step: string;
    /** Multiplies the step. */
    step_factor: number;
};

export type QueryPlaceAnswer = {
    name: string;
    type: "service" | "database" | "messaging" | "external" | "user";
};

export type Queue = {
    name: string;
    /** The name without the broker that tells equal names apart. */
    destination: string;
    /** Filter for the spans that send or receive its messages. */
    q: string;
    /** At the end of the range. stalled: messages are sent, but the consumers have received none for five minutes. behind: a consumer is behind. growing: the broker's backlog rose in each of the last five minutes, to 100 or more. unknown: there is no recent wait time, and the backlog is unknown or large. */
    state: "stalled" | "behind" | "growing" | "ok" | "unknown";
    /** The greatest `behind_ns` of the consumers. */
    behind_ns: number | null;
    /** Time since the last message, if the last five minutes have none. */
    idle_ns: number | null;
    /** Wait time of all consumers in the whole range. */
    wait_ns: Latency;
    backlog: Backlog;
    /** Sorted by calls. */
    producers: Producer[];
    /** Those that are behind first, then by calls. */
    consumers: Consumer[];
};

export type QueueAnswer = {
    queue: Queue;
    /** Start of each step, nanoseconds since 1970. */
    times: string[];
    sent: number[];
    consumers: ConsumerSeries[];
    backlog: BacklogSeries[];
    step_ns: number;
    meta: Meta;
};

export type QueuedMessage = {
    /** The span that sent it. */
    producer: SpanName;
    /** The span that received it. */
    consumer: SpanName;
    /** Time in the queue. */
    waited_ns: number;
};

export type QueuesAnswer = {
    queues: Queue[];
    meta: Meta;
};

export type RangeAnswer = {
    /** Start of the range. */
    from: string;
    /** End of the range. */
    to: string;
};

export type ReceiverAnswer = {
    name: string;
    /** Such as `webhook`. A receiver in a file can have several, separated by commas. */
    type: string;
    source: "api" | "file" | "builtin";
    file: string | null;
    /** Whether alerts reach it that name it in their label `receiver`. */
    by_label: boolean;
    /** It also gets all alerts from this severity on. */
    min_severity: ("info" | "warning" | "error" | "critical") | null;
    /** The rules that name it. */
    rules: string[];
    /** The host that is called. Only for those who can change it. */
    address: string | null;
    /** Without secrets. Only for those who can change it. */
    settings: {
        [key: string]: string | boolean;
    };
    /** The secret keys that have a value. */
    secrets: string[];
    /** Why it is not used. */
    problem: string | null;
    updated: string | null;
};

export type ReceiverBody = {
    /** Name of a receiver. */
    receiver: string;
};

export type ReceiverName = {
    name: string;
};

export type ReceiverNames = GettableReceiver[];

export type ReceiverTestAnswer = {
    delivered: boolean;
    response: string;
};

export type ReceiversAnswer = {
    receivers: ReceiverAnswer[];
    /** Whether some alerts go anywhere but to the log. */
    notifies: boolean;
    /** Whether this also holds for alerts that name no receiver. */
    has_default: boolean;
    /** Why this installation stores no receivers. */
    unavailable: string | null;
    can_change: boolean;
};

export type Receiving = {
    otlp_http: string;
    otlp_grpc: string;
    /** The option of this name: where applications send OTLP over HTTP. */
    public_otlp_url: string;
    /** Whether only this machine can reach `otlp_http`. */
    is_local: boolean;
    /** Whether senders need an API token or a key. */
    needs_token: boolean;
};

export type Region = {
    /** Null for peers whose resource does not have the attribute. */
    region: string | null;
    /** healthy: health_ratio at least 0.8 and connectivity at least 0.9. degraded: health_ratio at least 0.5, or connectivity at least 0.7. critical: otherwise. */
    status: "healthy" | "degraded" | "critical";
    total_peers: number;
    healthy_peers: number;
    health_ratio: number;
    /** Like Network.connectivity, for links within the region. */
    connectivity: number;
    /** The same for links to and from other regions; null if there are none. */
    cross_region_health: number | null;
    /** The time that the answer describes, nanoseconds since 1970. */
    last_assessed: string;
};

export type Release = {
    /** Name of the service. */
    service: string;
    /** Empty for senders without one. */
    environment: string;
    /** Value of service.version. */
    version: string;
    /** The version that began before this one. */
    previous: string;
    /** Start of the first span, nanoseconds since 1970. For ranges above 25 hours, when it arrived. */
    t: string;
};

export type ReleasesAnswer = {
    /** One entry for each change of a version. */
    releases: Release[];
    /** For each service, the versions that sent data since the start of the range. */
    versions: {
        [key: string]: string[];
    };
    meta: Meta;
};

export type RepeatedCalls = {
    /** The service, host, database or queue, or an empty text. */
    peer: string;
    /** The statement without its values, or an empty text. */
    statement: string;
    /** The target of the step: the peer, without what differs between two runs. */
    target: string;
    /** The text of the step: the statement, the route or the name, without values. */
    step: string;
    /** The span that made the calls. */
    parent: SpanName;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
    /** Number of calls. */
    calls: number;
    /** Total duration of the calls. */
    duration_ns: number;
    /** true: one after the other (N+1 queries). false: at the same time (fan-out). */
    in_turn: boolean;
};

export type RepeatedStep = {
    service: string;
    /** The name of the requests. */
    request: string;
    /** The database, host or queue, or an empty text. */
    target: string;
    /** The statement, route or name, without values. */
    text: string;
    /** Mean number of calls in a request that repeats it. */
    calls: number;
    /** Share of the requests that repeat it. */
    share: number;
    /** Time of these calls in the whole range; an estimate if it is a sample. */
    total_ns: number;
    /** Id of the trace in which they take longest. */
    example: string;
    /** The first version that was seen to repeat it; null without versions. */
    version: string | null;
    /** The version before that, if it did not repeat the step. Null if the loop may be older. */
    previous_version: string | null;
};

export type RepeatedSteps = {
    /** Sorted by their total time. */
    steps: RepeatedStep[];
    /** Number of examined requests. */
    requests: number;
    /** Whether the range has more requests. */
    is_sample: boolean;
    meta: ListMeta;
};

export type ReplayAnswer = {
    /** One entry for each time that an alert was active, by start. */
    alerts: AlertAnswer[];
    /** What the current routes would have sent, without silences and incidents. */
    notifications: NotificationAnswer[];
    total_notifications: number;
    /** Errors of rules. */
    errors: string[];
    meta: ListMeta;
};

export type ReplayBody = {
    /** Start of the time range. */
    from: string;
    /** End of the time range, exclusive; 2106 at most. */
    to: string;
    group: RuleGroup | null;
    /** Key of a group, as in /api/v1/alerts/rules. */
    key: string | null;
    /** New groups whose recorded series or alerts the group reads. */
    other_groups: RuleGroup[];
    /** Maximum number of results. */
    limit: number;
};

export type ReplicaStatus = {
    shard: string;
    replica: string;
    is_up: boolean;
    /** Age of the oldest insert that it has not fetched. */
    lag_seconds: number | null;
    /** Tables that accept no inserts, usually because Keeper is lost. */
    readonly_tables: number | null;
};

export type ReportEntry = {
    title: string;
    text: string;
    state: "failing" | "warning" | "unknown" | "ok" | "info";
    /** The page of the web UI with the details. */
    path: string;
    /** The id, if the entry is an incident. */
    incident: string;
    cause: string;
};

export type ReportScheduleAnswer = {
    schedule: ReportScheduleBody;
    /** Null without a receiver. */
    next_due: string | null;
    /** Why reports do not arrive. */
    problem: string | null;
};

export type ReportScheduleBody = {
    /** Null switches the report off. */
    receiver: string | null;
    weekday: "monday" | "tuesday" | "wednesday" | "thursday" | "friday" | "saturday" | "sunday";
    hour: number;
    time_zone: string;
};

export type ReportSection = {
    title: string;
    summary: string;
    /** False if the data is missing or cannot be read. */
    known: boolean;
    entries: ReportEntry[];
    /** Number of entries, including those that a limit left out. */
    total: number;
};

export type RequestChange = {
    /** Name of the service. */
    service: string;
    /** The name of the requests. */
    request: string;
    /** more: some run more steps. less: some run fewer, and none more. same: neither. new, removed: only one side has such requests. */
    type: "more" | "less" | "same" | "new" | "removed";
    /** The change in a few words. */
    text: string;
    /** Examined requests of the baseline. */
    requests_before: number;
    /** Examined requests of the second side. */
    requests_after: number;
    /** Requests that show the change. */
    affected: number;
    /** Calls in a request of the baseline. */
    steps_before: number;
    /** Calls in an affected request. */
    steps_after: number;
    /** Attributes that the affected requests have, and the others lack. */
    common: {
        [key: string]: string;
    };
    /** Added calls first, and then by their added time. */
    steps: StepChange[];
    /** Why these requests fail the gate; empty if they pass. */
    violations: string[];
    /** Id of a trace with an affected request. */
    example: string | null;
    /** Id of a trace of the baseline. */
    baseline_example: string | null;
};

export type ResponseExpectations = {
    status: number | string | (number | string)[];
    headers: string[];
    body: string | null;
    body_excludes: string | null;
    body_matches: string | null;
    body_json: string[];
};

export type RetriedCall = {
    /** The service, host, database or queue, or an empty text. */
    peer: string;
    /** The statement without its values, or an empty text. */
    statement: string;
    /** The target of the step: the peer, without what differs between two runs. */
    target: string;
    /** The text of the step: the statement, the route or the name, without values. */
    step: string;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
    /** Span ids of the attempts in order. */
    spans: string[];
    /** Whether the last attempt succeeded. */
    succeeded: boolean;
};

export type Rule = {
    alert: string;
    record: string;
    expr: string;
    for: string;
    keep_firing_for: string;
    labels?: {
        [key: string]: string;
    };
    annotations?: {
        [key: string]: string;
    };
};

export type RuleAnswer = {
    /** Hashes of the key of the group, and of the name, expression and labels of the rule. */
    id: string;
    name: string;
    type: "alert" | "record";
    expr: string;
    for_ns: number;
    keep_firing_for_ns: number;
    labels: {
        [key: string]: string;
    };
    annotations: {
        [key: string]: string;
    };
    /** unknown: not evaluated yet. */
    health: "ok" | "no data" | "error" | "unknown";
    error: string | null;
    /** Why it may miss what it is meant to find. */
    warnings: string[];
    /** The nearest to the threshold in any environment; null if one is selected. */
    value: number | null;
    /** Value divided by the threshold. */
    nearness: number | null;
    /** Nearness, but at most 1, and 0 if the rule finds no data. */
    confidence: number | null;
    /** Number of firing alerts. */
    firing: number;
    pending: number;
    /** The name in words. */
    title: string;
    /** What is compared with the threshold, in words or PromQL; or all of it. */
    condition: string;
    /** The PromQL that is compared with the threshold, or all of it. */
    query: string;
    /** That of the comparison with the threshold. */
    operator: string | null;
    threshold: number | null;
    /** That of a built-in rule, if it can be changed. */
    default_threshold: number | null;
    /** Of the value and the threshold, if it is known: s, /s, ratio, times or another. */
    unit: string;
    paused: boolean;
    /** Those in its label `receiver`. */
    named_receivers: string[];
    /** All that its alerts reach, judged by the labels of the rule alone. */
    receivers: string[];
    /** The body of PUT /api/v1/alerts/rules/{name}, if it has one. */
    definition: {
        [key: string]: unknown;
    } | null;
};

export type RuleBody = {
    alert: string;
    record: string;
    expr: string;
    for: string;
    keep_firing_for: string;
    labels?: {
        [key: string]: string;
    };
    annotations?: {
        [key: string]: string;
    };
};

export type RuleGroup = {
    name: string;
    interval: string;
    query_offset: string | null;
    limit: number;
    environment: string;
    labels?: {
        [key: string]: string;
    };
    rules: Rule[];
};

export type RuleGroupAnswer = {
    /** Source and name, separated by a semicolon. */
    key: string;
    name: string;
    /** Path of the file, or builtin, analysis or api. */
    source: string;
    /** The file that defines it, also for an analysis. */
    file: string | null;
    interval_ns: number;
    paused: boolean;
    /** The last evaluated instant. */
    evaluated: string | null;
    /** Whether evaluations are overdue. */
    behind: boolean;
    rules: RuleAnswer[];
};

export type RuleGroupBody = {
    name: string;
    interval: string;
    query_offset: string | null;
    limit: number;
    environment: string;
    labels?: {
        [key: string]: string;
    };
    rules: RuleBody[];
    paused: boolean;
    /** Share it with all members of a failover group, until it is deleted. */
    shared: boolean;
};

export type RuleInForce = {
    /** `strict`, `privacy_file` or `saved`, and the line. */
    origin: string;
    action: string;
    /** Its patterns or conditions. */
    target: string;
};

export type RulePreviewAnswer = {
    /** The values that it compares with its threshold, or its condition. */
    query: string;
    /** The language of `query`. */
    language: "promql" | "logql";
    /** A group with only this rule, for /api/v1/alerts/replay. */
    group: {
        [key: string]: unknown;
    };
    /** A rule file with only this rule. */
    yaml: string;
};

export type RulesAnswer = {
    groups: RuleGroupAnswer[];
    meta: ListMeta;
};

export type RulesText = {
    /** A list in YAML, or empty. */
    text: string;
};

export type Sampling = {
    /** Stored spans or calls. */
    stored: number;
    /** Estimated number before sampling. */
    adjusted: number;
};

export type SavedView = {
    name: string;
    /** Path and query of a page. */
    url: string;
    id: string;
};

export type SavedViews = {
    /** Sorted by name. */
    views: SavedView[];
};

export type SearchCapabilities = {
    withoutServiceName: true;
    sameSpanConjunction: true;
    spanSearch: true;
    filter: FilterCapabilities;
};

export type Season = {
    period_ns: number;
    /** Half of the difference between its highest and its lowest step. */
    amplitude: number;
    /** Fraction of the variance without the line that the season explains, 0 to 1. */
    strength: number;
};

export type SeenEdge = {
    /** Its calls in the window that has it. */
    edge: Edge;
    /** The first minute with a call in the later window, or the last one in the earlier window. Nanoseconds since 1970. */
    minute: string;
    /** Id of a trace with a call in that minute. */
    trace: string;
    /** Versions of client and server in the window that has the edge. */
    versions: Versions;
};

export type SelectionComparison = {
    /** Number of spans that match the filter. */
    selected: number;
    rest: number;
    /** Size of the sample of selected spans: all, or at most 20,000. */
    selected_looked_at: number;
    rest_looked_at: number;
    /** The 100 greatest differences of the shares, sorted. */
    attributes: AttributeDifference[];
    meta: Meta;
};

export type SentReport = {
    delivered: boolean;
    response: string;
};

export type Series = {
    /** The value of each name in `group_by`. */
    group: {
        [key: string]: string;
    };
    /** Number of stored spans. */
    n: number;
    /** One for each step. */
    points: Point[];
};

export type Service = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Share of requests with errors, 0 to 1; 0 without requests. */
    error_ratio: number;
    /** SERVER spans with an HTTP status from 400 to 499, or a gRPC equivalent. */
    client_errors: number;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** Start of its first span of any kind in the range, nanoseconds since 1970. */
    first_seen: string;
    /** Start of its last span. Without spans in the range, both times lie before it. */
    last_seen: string;
    /** Null without `compare`, or without requests in that period. */
    previous: Previous | null;
    /** What stands out, the worst first. Null without `compare`. */
    marks: ("failing" | "silent" | "slower" | "new")[] | null;
    /** Set with the mark `failing`. */
    failure: Failure | null;
    /** Set with the mark `slower`. */
    slowdown: Slowdown | null;
    /** Name of the service. */
    service: string;
    /** (satisfied + tolerated / 2) / requests; null without requests. */
    apdex: number | null;
    /** Its requests over time. */
    sparkline: Sparkline;
    /** Null without `trends`, or without spans in the range. */
    trend: ServiceTrend | null;
    /** Where it runs. Null without `compare`. */
    environments: string[] | null;
    /** Null without `compare`, or if no resource attribute names one. */
    team: string | null;
};

export type ServiceHealth = {
    /** Name of the node. */
    name: string;
    /** What the node stands for. */
    type: "service" | "database" | "messaging" | "external" | "user";
    /** unknown if it has neither requests nor a check with a known state. */
    status: "healthy" | "degraded" | "unhealthy" | "unknown";
    /** The worst problem, in the words of the list of services. */
    state: "failing" | "delayed" | "slower" | "unknown" | "healthy";
    /** Why it is not healthy, worst first. */
    reasons: string[];
    /** Set if its requests are failing. */
    failure: Failure | null;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** Its checks, worst first. */
    checks: CheckSummary[];
    /** Worst first, then nearest first. */
    dependencies: Dependency[];
    meta: Meta;
};

export type ServiceMap = {
    /** Services and their peers, such as databases and queues. */
    nodes: Node[];
    /** The calls between the nodes. */
    edges: Edge[];
    meta: Meta;
};

export type ServiceMapPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "service_map";
    service: string;
    depth: number;
    group_by: string;
    q: string;
};

export type ServiceShare = {
    /** Name of the service. */
    service: string;
    /** Time in which the trace waited for this service. */
    critical_ns: number;
    /** Share of the critical paths, from 0 to 1. */
    share: number;
};

export type ServiceStats = {
    spanCount: number;
    errorCount: number;
};

export type ServiceTrend = {
    /** Number of failed requests in each step. */
    errors: number[];
    /** Null for a step without requests. */
    p95_ns: (number | null)[];
};

export type ServiceVersion = {
    /** Value of service.version; empty for senders without one. */
    version: string;
    /** Number of requests. */
    requests: number;
    /** Number of failed requests. */
    errors: number;
    /** Share of the requests that failed. */
    error_ratio: number;
    /** Durations of the requests. */
    latency_ns: Latency;
    /** First request in the time range, nanoseconds since 1970. */
    first_seen: string;
    /** Time of its last request, nanoseconds since 1970. */
    last_seen: string;
};

export type ServicesAnswer = {
    /** The values for `environment`. Null without `compare`. */
    environments: string[] | null;
    /** The previous period. Null without `compare`. */
    previous: RangeAnswer | null;
    meta: Meta;
    /** One entry for each service. */
    services: Service[];
    /** All services as one, with an empty name. Null without `trends`, or without spans in the range. */
    total: Service | null;
};

export type ShareDifference = {
    /** Number of selected ones that have it, in the sample. */
    selected: number;
    /** Number of the others that have it, in the sample. */
    rest: number;
    /** Share of the selected ones that have it. */
    selected_share: number;
    /** Share of the others that have it. */
    rest_share: number;
    /** Probability of such a difference by chance (z-test of two proportions). */
    p_value: number;
    /** Whether it is below 1 % after correction for the number of comparisons. */
    significant: boolean;
};

export type SharedPlace = {
    type: "version" | "instance" | "node" | "zone" | "region";
    attribute: string;
    value: string;
    /** The services that are affected there, the most affected first. */
    services: string[];
    /** Its name in sentences. */
    text: string;
    /** How much longer the affected requests take there. */
    added_ns: number | null;
};

export type SignInBody = {
    name: string;
    password: string;
    token: string;
};

export type SilenceId = {
    silenceID: string;
};

export type SilenceMatcher = {
    name: string;
    value: string;
    isRegex: boolean;
    isEqual: boolean;
};

export type SilenceStatus = {
    state: "active" | "pending" | "expired";
};

export type SilencedAnswer = {
    /** Their ids. */
    silences: string[];
    /** When the first of these alerts is no longer silenced. */
    until: string;
};

export type SilentEnvironment = {
    /** Its name. */
    environment: string;
    /** When its last data arrived, nanoseconds since 1970. */
    last_seen: string;
};

export type SimpleRuleBody = {
    /** A name other than that of the path renames it. */
    name: string;
    /** latency is in seconds, error_rate from 0 to 1, and errors and requests are per second. */
    measure: "latency" | "error_rate" | "errors" | "requests" | "promql";
    /** Default: each service. */
    service: string;
    /** Default: all server and consumer spans together. */
    operation: string;
    /** Default: all environments together. */
    environment: string;
    /** For latency. */
    percentile: number;
    /** The time over which requests are measured; 5m by default. */
    window: string;
    /** For promql. */
    query: string;
    /** For promql: the unit of its values, such as s or ratio. */
    unit: string;
    operator: ">" | ">=" | "<" | "<=";
    /** Without it, each series of `query` is an alert. */
    threshold: number | null;
    /** How long the condition must hold. */
    for: string;
    severity: "info" | "warning" | "error" | "critical";
    /** Notified in addition to the routes and default receivers. */
    receivers: string[];
    paused: boolean;
};

export type SiteAnswer = {
    location: string;
    /** Degrees north of the equator, negative in the south. */
    latitude: number;
    /** Degrees east of Greenwich, negative in the west. */
    longitude: number;
    /** The worst status of its nodes. */
    status: "down" | "not_reporting" | "unhealthy" | "degraded" | "healthy" | "stopped";
    /** Number of nodes for each status that occurs, worst first. */
    statuses: {
        down: number;
        not_reporting: number;
        unhealthy: number;
        degraded: number;
        healthy: number;
        stopped: number;
    };
};

export type SitesAnswer = {
    locations: SiteAnswer[];
    meta: ListMeta;
};

export type SloAnswer = {
    name: string;
    /** Path of the file, or api. */
    source: string;
    service: string | null;
    operation: string | null;
    /** Null if it adds up all environments. */
    environment: string | null;
    /** Slower requests are bad too. */
    faster_than_ns: number | null;
    /** The counter of bad requests, if it does not count spans. */
    errors_query: string | null;
    total_query: string | null;
    /** Percentage of requests that must be good. */
    objective: number;
    window_ns: number;
    /** Those of its alerts. */
    labels: {
        [key: string]: string;
    };
    /** Requests in the window. */
    total: number;
    errors: number;
    /** Share of the budget that is left; negative if it is overspent. */
    remaining: number;
    /** By window, such as 1h. At 1, the budget just suffices. */
    burn_rates: {
        [key: string]: number | null;
    };
    /** Why it may miss requests. */
    warnings: string[];
};

export type SloBody = {
    /** The name in the path. */
    name: string;
    labels?: {
        [key: string]: string;
    };
    objective: number;
    window: string;
    service: string;
    operation: string;
    environment: string;
    faster_than: number | null;
    errors: string;
    total: string;
};

export type SloDefinitionAnswer = {
    name: string;
    /** Path of the file, or api. */
    source: string;
    service: string | null;
    operation: string | null;
    /** Null if it adds up all environments. */
    environment: string | null;
    /** Slower requests are bad too. */
    faster_than_ns: number | null;
    /** The counter of bad requests, if it does not count spans. */
    errors_query: string | null;
    total_query: string | null;
    /** Percentage of requests that must be good. */
    objective: number;
    window_ns: number;
    /** Those of its alerts. */
    labels: {
        [key: string]: string;
    };
};

export type SloDetailsAnswer = {
    name: string;
    /** Path of the file, or api. */
    source: string;
    service: string | null;
    operation: string | null;
    /** Null if it adds up all environments. */
    environment: string | null;
    /** Slower requests are bad too. */
    faster_than_ns: number | null;
    /** The counter of bad requests, if it does not count spans. */
    errors_query: string | null;
    total_query: string | null;
    /** Percentage of requests that must be good. */
    objective: number;
    window_ns: number;
    /** Those of its alerts. */
    labels: {
        [key: string]: string;
    };
    /** Requests in the window. */
    total: number;
    errors: number;
    /** Share of the budget that is left; negative if it is overspent. */
    remaining: number;
    /** By window, such as 1h. At 1, the budget just suffices. */
    burn_rates: {
        [key: string]: number | null;
    };
    /** Why it may miss requests. */
    warnings: string[];
    step_ns: number;
    points: BudgetPoint[];
    conditions: BurnCondition[];
};

export type SlosAnswer = {
    slos: SloAnswer[];
};

export type SlowCode = {
    /** Number of added spans: the latest 200 that have stacks. */
    spans: number;
    /** Their sampled time, with that of stacks that are not listed. */
    duration_ns: number;
    /** The 10 with the most time, sorted. */
    stacks: StackTotal[];
    meta: Meta;
};

export type SlowEdge = {
    /** The p95 before the rise. */
    before_ns: number;
    /** The p95 after the rise. */
    after_ns: number;
    /** Whether `after_ns` is that of the last five minutes of the range. */
    last_minutes: boolean;
    /** Name of the node that calls. */
    client: string;
    /** Type of the node that calls. */
    client_type: "service" | "database" | "messaging" | "external" | "user";
    /** Name of the node that is called. */
    server: string;
    /** Type of the node that is called. */
    server_type: "service" | "database" | "messaging" | "external" | "user";
    /** How the client reaches the server. */
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
};

export type SlowNode = {
    /** The p95 before the rise. */
    before_ns: number;
    /** The p95 after the rise. */
    after_ns: number;
    /** Whether `after_ns` is that of the last five minutes of the range. */
    last_minutes: boolean;
    /** Name of the node. */
    name: string;
    /** What the node stands for. */
    type: "service" | "database" | "messaging" | "external" | "user";
};

export type Slowdown = {
    /** The p95 before the rise. */
    before_ns: number;
    /** The p95 after the rise. */
    after_ns: number;
    /** Whether `after_ns` is that of the last five minutes of the range. */
    last_minutes: boolean;
};

export type SpanAttribute = {
    name: string;
    scope: "span" | "log" | "resource";
    /** Number of spans in the sample that have it, or of resources. */
    seen: number;
    /** Approximate number of different values. */
    values: number;
};

export type SpanName = {
    /** Id of the span, in hexadecimal. */
    span_id: string;
    /** Name of the service. */
    service: string;
    /** Name of the span. */
    operation: string;
};

export type Sparkline = {
    /** Start of the first step, nanoseconds since 1970. */
    start: string;
    /** Length of a step. */
    step_ns: number;
    /** Number of requests in each step. */
    requests: number[];
};

export type SplitBody = {
    /** Their fingerprints. */
    alerts: string[];
};

export type SqlAnswer = {
    columns: SqlColumn[];
    /** Times are RFC 3339 in UTC. Decimals, inf and nan are strings. */
    rows: unknown[][];
    meta: SqlMeta;
};

export type SqlColumn = {
    name: string;
    /** The type in ClickHouse, such as UInt64 or Map(String, String). */
    type: string;
};

export type SqlMeta = {
    /** Milliseconds between the request and its response. */
    elapsed_ms: number;
    /** Says if data of the range has expired, is late or is damaged. */
    warnings: string[];
};

export type SqlRequest = {
    /** One SELECT. */
    statement: string;
    /** Start of the range. By default it has none. */
    from: string | null;
    /** End of the range, exclusive. By default it has none. */
    to: string | null;
};

export type StackFrame = {
    function: string;
    file: string;
    line: number;
    is_library: boolean;
};

export type StackTotal = {
    /** From the outermost to the innermost. */
    frames: StackFrame[];
    /** Remarks of the sampler, such as `event loop blocked by`. */
    markers: string[];
    duration_ns: number;
    trace_id: string;
    span_id: string;
    /** Resource attributes of that span. */
    resource: {
        [key: string]: string;
    };
};

export type StateShares = {
    up: (number | null)[];
    partial: (number | null)[];
    down: (number | null)[];
    unknown: (number | null)[];
};

export type Statement = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    calls: number;
    errors: number;
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    /** Hash of the statement and the collection. */
    id: string;
    /** The text with ? for values and lists, and without comments. */
    statement: string;
    /** For MongoDB and other stores of documents. */
    collection: string | null;
    /** A value of db.query.summary. */
    summary: string | null;
    latency_ns: Latency;
    /** Sum of the durations. */
    total_ns: number;
    /** Share of the time of all statements, 0 to 1. */
    time_share: number;
    /** Sorted by calls. */
    callers: StatementCaller[];
    /** A filter for its spans. */
    q: string;
    /** With `compare`: latency in the period of the same length before the range. */
    previous_latency_ns: Latency | null;
    /** With `compare`. slower: p95 has doubled. new: the previous period has only other statements. */
    change: ("slower" | "new") | null;
};

export type StatementCaller = {
    service: string;
    calls: number;
};

export type StatementsAnswer = {
    statements: Statement[];
    /** Number of all statements in the spans that were read. */
    total: number;
    /** Set if the range has too many spans: the share of the calls that were read, from periods all over the range. Counts and times are scaled to all calls, and rare statements may be missing. */
    sample_share: number | null;
    /** A filter for the spans of these statements' database. */
    q: string | null;
    meta: Meta;
};

export type Status = {
    /** The version of Spanhouse that answers. */
    version: string;
    receiving: Receiving;
    /** What the collector in this process accepted, rejected and stored; null if there is none. Clients that may not read `_spanhouse` get the counts of their own tenant, and null for totals. */
    ingest: {
        [key: string]: unknown;
    } | null;
    store: StoreStatus;
    /** Failing receivers, errors and the leader, as in /api/v1/alerts/summary; null without alerting. */
    alerts: {
        [key: string]: unknown;
    } | null;
};

export type Step = {
    name: string;
    url: string;
    method: string;
    headers?: {
        [key: string]: string;
    };
    body: string;
    follow_redirects: boolean | null;
    expect?: ResponseExpectations;
    extract?: {
        [key: string]: string;
    };
};

export type StepChange = {
    /** added, more, less, removed: how often it runs. changed: it was rewritten, and runs equally often. moved: other requests run it instead. slower: each call takes longer. failing: it newly fails. */
    type: "added" | "more" | "less" | "removed" | "changed" | "moved" | "slower" | "failing";
    /** The database, host or queue, or an empty text. */
    target: string;
    /** The statement, route or name, without values. */
    text: string;
    /** For changed: the earlier text. */
    previous: string | null;
    /** The change in a few words. */
    note: string;
    /** Calls in a request of the baseline. */
    before: number;
    /** Calls in an affected request. */
    after: number;
    /** Requests that show the change. */
    affected: number;
    /** Additional time of its calls in such a request; negative if less. */
    added_ns: number;
    /** Whether it matches a pattern of `allow`. */
    is_allowed: boolean;
};

export type StoreStatus = {
    /** Version of ClickHouse. */
    engine: string;
    schema_version: number;
    spans: number | null;
    /** Rows of the trace index. A trace has several rows until ClickHouse merges them. */
    traces: number | null;
    /** Log records. */
    logs: number | null;
    /** Without `cold_bytes`. */
    bytes_on_disk: number | null;
    /** Size of the data in cold storage; null without it. */
    cold_bytes: number | null;
    /** The limit of `bytes_on_disk`; null without one. */
    max_data_size: number | null;
    /** Set if `max_data_size` has shortened the retention: spans and logs before this time are deleted. Nanoseconds since 1970. */
    deleted_before: string | null;
    /** The parts of `bytes_on_disk`: `spans`, `logs`, `important` (traces that are kept for longer), `metrics`, `rollups` and `other` (settings, alerts and the audit log). */
    data: {
        [key: string]: DataUsage;
    } | null;
    /** Start of the latest span, nanoseconds since 1970; null without spans. */
    newest_span: string | null;
    /** The servers of a cluster; null without one, and for clients that get no totals. */
    replicas: ReplicaStatus[] | null;
    /** Names a shard that is down, or a part that cannot be read. The totals are null then. */
    problem: string | null;
    /** Null without any, and for clients that get no totals. */
    damaged_parts: DamagedPart[] | null;
    /** Sentences about the version of ClickHouse and about restored data, each with its remedy. Null without any, and for clients that get no totals. */
    warnings: string[] | null;
    /** While `spanhouse promote` copies the history: the time from which it is complete, nanoseconds since 1970. Otherwise null. */
    history_since: string | null;
};

export type StoredDefinition = {
    interval: string;
    timeout: string;
    locations: string | string[];
    down_when: ("majority" | "any" | "all") | number;
    service: string;
    labels?: {
        [key: string]: string;
    };
    paused: boolean;
    headers?: {
        [key: string]: string;
    };
    follow_redirects: boolean | null;
    verify: boolean;
    ca_file: string;
    proxy: string;
    expect?: Expectations;
    http: string;
    tcp: string;
    tls: boolean | string;
    dns: string;
    grpc: string;
    ping: string;
    kafka_producer: string;
    kafka_consumer: string;
    heartbeat: string;
    time_zone: string;
    grace: string | null;
    alert_after_failures: number;
    post_only: boolean;
    public: boolean;
    reference: boolean;
    method: string;
    body: string;
    writes: string;
    group: string;
    record: ("A" | "AAAA" | "CAA" | "CNAME" | "MX" | "NS" | "PTR" | "SOA" | "SRV" | "TXT") | null;
    name_server: string;
    starttls: ("smtp" | "imap" | "pop3" | "ftp" | "postgres") | null;
    client_certificate: string;
    client_key: string;
    steps: Step[];
};

export type StoredDiff = {
    /** failed: a request has a violation. no_data: the sides have no name of a request in common. */
    verdict: "passed" | "failed" | "no_data";
    /** The result in a few sentences. */
    summary: string;
    /** Those with violations first, and then those with more steps. */
    changes: RequestChange[];
    /** Names of requests that both sides have. */
    compared: number;
    before: ComparedSide;
    after: ComparedSide;
    meta: Meta;
};

export type StoredReceiverBody = {
    type: "webhook" | "slack" | "msteamsv2" | "discord" | "mattermost" | "telegram" | "email" | "pagerduty" | "opsgenie";
    /** An omitted secret keeps its value unless the address changes, and an empty one is removed. webhook: url, bearer_token, send_resolved. slack: api_url, channel, send_resolved. msteamsv2: webhook_url, send_resolved. discord: webhook_url, send_resolved. mattermost: webhook_url, channel, send_resolved. telegram: bot_token, chat_id, api_url, send_resolved. email: to, from, smarthost, auth_username, require_tls, auth_password, send_resolved. pagerduty: routing_key, url, send_resolved. opsgenie: api_key, api_url, send_resolved. */
    settings: {
        [key: string]: boolean | string;
    };
    /** It also gets all alerts from this severity on. */
    min_severity: ("info" | "warning" | "error" | "critical") | null;
};

export type SummaryLine = {
    /** What the line is about. */
    type: "effect" | "place" | "reason" | "trigger" | "improvement" | "note";
    /** The line as text for people. */
    text: string;
};

export type TablePanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** Query the metrics of Spanhouse itself, in the tenant `_spanhouse`. */
    own_metrics: boolean;
    /** The shortest step and `$__interval`, such as `2m`. */
    min_interval: string;
    /** About how many steps the time range has. Default: at most 240. */
    steps: number | null;
    /** A length that replaces that of a live time range, such as `24h`. */
    time_range: string;
    /** How far to move the time range into the past, such as `7d`. */
    time_shift: string;
    /** discriminator enum property added by openapi-typescript */
    type: "table";
    queries: Column[];
    /** As in a PromQL panel. */
    unit: string;
    /** How the values of a series in the time range become one. An instant query has only one. */
    reduce: "last" | "mean" | "min" | "max" | "sum";
};

export type TagNames = {
    tagNames: string[];
};

export type TagScope = {
    name: string;
    tags: string[];
};

export type TagScopes = {
    scopes: TagScope[];
};

export type TagValues = {
    tagValues: string[];
};

export type TailAnswer = {
    /** The oldest first. */
    logs: LogRecord[];
    /** Number of older matching records that the limit left out. */
    skipped: number;
    /** Whether more records are stored already, which the next request can return. */
    pending: boolean;
    /** Parameter `cursor` of the next request. */
    cursor: string;
    meta: Meta;
};

export type TempoExemplar = {
    labels: TempoKeyValue[];
    value: number;
    timestampMs: string;
};

export type TempoInstant = {
    labels: TempoKeyValue[];
    value: number;
};

export type TempoInstantAnswer = {
    metrics: Inspected;
    /** PARTIAL if series are left out, or spans are expired or damaged. */
    status: string | null;
    /** Explanation of a partial answer. */
    message: string | null;
    series: TempoInstant[];
};

export type TempoKeyValue = {
    key: string;
    /** One member, whose name is the type. */
    value: {
        [key: string]: unknown;
    };
};

export type TempoRefusal = string;

export type TempoSample = {
    timestampMs: string;
    value: number;
};

export type TempoSeries = {
    labels: TempoKeyValue[];
    samples: TempoSample[];
    exemplars: TempoExemplar[];
};

export type TempoSeriesAnswer = {
    metrics: Inspected;
    /** PARTIAL if series are left out, or spans are expired or damaged. */
    status: string | null;
    /** Explanation of a partial answer. */
    message: string | null;
    series: TempoSeries[];
};

export type TempoSpan = {
    spanID: string;
    name: string;
    startTimeUnixNano: string;
    durationNanos: string;
    attributes: TempoKeyValue[];
};

export type TempoSpanSet = {
    /** The earliest spans, up to the limit. */
    spans: TempoSpan[];
    /** Number of spans in the set. */
    matched: number;
    /** The values of `by`. */
    attributes: TempoKeyValue[];
};

export type TempoTrace = {
    traceID: string;
    rootServiceName: string;
    rootTraceName: string;
    startTimeUnixNano: string;
    durationMs: number;
    spanSets: TempoSpanSet[];
    serviceStats: {
        [key: string]: ServiceStats;
    };
};

export type TempoTraces = {
    traces: TempoTrace[];
    metrics: Inspected;
};

export type TextPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "text";
    /** Markdown: headings, lists, links, bold, italic and code. HTML stays text. */
    text: string;
};

export type Threshold = {
    /** The level applies from this value upwards. null: from the lowest. */
    value: number | null;
    level: "ok" | "warning" | "critical";
};

export type TokenAnswer = {
    name: string;
    roles: string[];
    created_by: string;
    created_at: string;
    /** Null if the token is valid until it is revoked. */
    expires_at: string | null;
    /** Updated once an hour; null if the token was never used. */
    last_used: string | null;
};

export type TokenList = {
    tokens: TokenAnswer[];
};

export type TokenSecret = {
    token: string;
};

export type Topology = {
    nodes: TopologyNode[];
    edges: TopologyEdge[];
    clusters: Cluster[];
    partitions: Partition[];
    regions: Region[];
    network: Network;
    analysis: Analysis;
    /** The previous window, as long as the elapsed part of the range. */
    previous: RangeAnswer;
    /** meta.sampling of the previous window. */
    previous_sampling: Sampling | null;
    meta: Meta;
};

export type TopologyEdge = {
    /** Requests per second of the effective range until now, or between `rate_since` and `rate_until`. */
    rate: number;
    /** Set if the range begins long before the first request: the minute of that request, from which on `rate` is computed. Nanoseconds since 1970. */
    rate_since: string | null;
    /** Set if steady requests stopped long before the end of the range: the end of their last minute, up to which `rate` is computed. Nanoseconds since 1970. */
    rate_until: string | null;
    /** Number of calls. */
    calls: number;
    /** Calls whose client or server span has failed, except renewals of streams. */
    errors: number;
    /** Calls that repeat another call (http.request.resend_count). */
    retries: number;
    /** Durations of the caller's spans, without streams. */
    client_ns: Latency;
    /** Durations of the callee's spans, without streams. */
    server_ns: Latency;
    /** The caller's duration minus the callee's: network and waiting. For messages, the time in queue, from the end of sending to the start of receiving. */
    gap_ns: Latency;
    /** Name of the node that calls. */
    client: string;
    /** Type of the node that calls. */
    client_type: "service" | "database" | "messaging" | "external" | "user";
    /** Name of the node that is called. */
    server: string;
    /** Type of the node that is called. */
    server_type: "service" | "database" | "messaging" | "external" | "user";
    /** messaging: to, from or through a queue. database, external: to a peer that sends no spans. rpc: to a service. internal: to a service, but neither span is a CLIENT or SERVER span. */
    connection: "rpc" | "messaging" | "database" | "external" | "internal";
    /** Errors divided by calls, 0 to 1. */
    error_ratio: number;
    /** Whether at least 5 % of enough requests failed. `/service-map/slowdowns` also compares with the past. */
    failing: boolean;
    /** Calls without a span of the callee: those to peers that send no spans. */
    unmatched: number;
    /** Distinct trace ids: of the slowest call, of a typical call (the median of the busiest minute, hour or day), and of the slowest failed call. */
    exemplars: string[];
    /** Share of the calls that succeeded. */
    reliability: number;
    /** Bytes per second that arrived; null if unknown. */
    bandwidth: number | null;
};

export type TopologyNode = {
    name: string;
    type: "service" | "database" | "messaging" | "external" | "user";
    /** Services whose spans come from this peer. */
    services: string[];
    /** Whether a resource lacks the attribute group_by, so that the name is that of its service. */
    named_by_service: boolean;
    location: Location;
    status: "healthy" | "degraded" | "unhealthy" | "unknown";
    /** The main problem, in the words of the list of services. */
    state: "failing" | "silent" | "slower" | "unknown" | "healthy";
    /** Why the node is not healthy. */
    reasons: string[];
    /** Arrival of its first data, nanoseconds since 1970. */
    first_seen: string | null;
    /** Start of its latest span in both windows, or the minute of the latest call to a node without spans. Nanoseconds since 1970. */
    last_seen: string | null;
    requests: number;
    errors: number;
    latency_ns: Latency;
    /** Share of the requests that succeeded; null without any. */
    reliability: number | null;
    /** Bytes per second, sent and received; null if unknown. */
    bandwidth: number | null;
    capacity?: NodeCapacity;
    /** Number of nodes with a known link to this node; see Network.connectivity. */
    neighbours: number;
    /** Number of neighbours with a successful call in the range. */
    reachable: number;
    /** Null for users, and for nodes without calls or spans in the range. */
    centrality: Centrality | null;
    /** Id of its cluster. */
    cluster: number | null;
};

export type TopologyPanel = {
    /** Unique in the dashboard. Assigned if it is empty. */
    id: string;
    title: string;
    description: string;
    /** In columns. */
    width: number;
    /** In rows of 48 pixels. */
    height: number;
    /** What an import has left out or changed. */
    notes: string[];
    /** discriminator enum property added by openapi-typescript */
    type: "topology";
};

export type TraceAnalysis = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** Duration of the whole trace. */
    duration_ns: number;
    /** Number of spans. */
    spans: number;
    /** Number of spans without a parent; a complete trace has one. */
    roots: number;
    /** Sorted by their share of the critical path. */
    services: ServiceShare[];
    /** The 50 with the greatest share of the critical path, sorted. */
    operations: OperationShare[];
    /** The 1,000 longest segments, in order of time. */
    critical_path: CriticalSegment[];
    /** The 50 longest paths, sorted. */
    failures: FailurePath[];
    /** The 50 with the longest total duration, sorted. */
    repeated: RepeatedCalls[];
    /** At most 50. */
    retries: RetriedCall[];
    /** The 50 that waited longest, sorted. */
    queued: QueuedMessage[];
    /** At most 50. */
    missing_parents: MissingParent[];
    /** Pairs of services whose clocks disagree. */
    clock_skew: ClockSkew[];
    /** The corrections that follow from them. */
    clock_corrections: ClockCorrection[];
    /** Null without the parameter `calls`. */
    calls: CallGroup[] | null;
    /** Null without the parameter `outline`. */
    outline: TraceOutline | null;
    meta: Meta;
};

export type TraceEntry = {
    /** Name of the service. */
    service: string;
    /** The name of its request, such as `GET /items/{id}`. A mere method gets the path. */
    route: string;
    /** Such as `HTTP 429` or `gRPC 14`, or an empty text. */
    status_code: string;
    /** Whether it is the root span. */
    is_root: boolean;
};

export type TraceFileAnswer = {
    /** In the order of the file; with `trace_id`, only that trace. */
    traces: FileTraceSummary[];
    /** Set if `traces` has one item. */
    trace: FileTrace | null;
    /** What was invalid and therefore changed or left out, or an empty text. */
    warning: string;
};

export type TraceFindings = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** Duration of the whole trace. */
    duration_ns: number;
    /** Number of spans. */
    spans: number;
    /** Number of spans without a parent; a complete trace has one. */
    roots: number;
    /** Sorted by their share of the critical path. */
    services: ServiceShare[];
    /** The 50 with the greatest share of the critical path, sorted. */
    operations: OperationShare[];
    /** The 1,000 longest segments, in order of time. */
    critical_path: CriticalSegment[];
    /** The 50 longest paths, sorted. */
    failures: FailurePath[];
    /** The 50 with the longest total duration, sorted. */
    repeated: RepeatedCalls[];
    /** At most 50. */
    retries: RetriedCall[];
    /** The 50 that waited longest, sorted. */
    queued: QueuedMessage[];
    /** At most 50. */
    missing_parents: MissingParent[];
    /** Pairs of services whose clocks disagree. */
    clock_skew: ClockSkew[];
    /** The corrections that follow from them. */
    clock_corrections: ClockCorrection[];
};

export type TraceLogRecord = {
    /** Sorted as text, ids are in the order of time, and then of sending. */
    id: string;
    /** Nanoseconds since 1970. */
    time: string;
    /** The record's own time, if that comes from a wrong clock. `time` is then the arrival. */
    reported_time: string | null;
    service: string;
    severity: "unspecified" | "trace" | "debug" | "info" | "warn" | "error" | "fatal";
    /** From 1 to 24 as in OTLP, or 0. */
    severity_number: number;
    /** The sender's name of the severity. */
    severity_text: string;
    body: string;
    /** The line of JSON as it was sent, if it is stored and `body` is only its message. */
    line: string | null;
    /** Name of the event; empty for ordinary records. */
    event: string;
    trace_id: string | null;
    span_id: string | null;
    /** Name of the instrumentation scope, which is usually that of the logger. */
    scope: string;
    /** Bytes are in base64. Numbers that a double cannot hold are text. */
    attributes: {
        [key: string]: unknown;
    };
    /** Attributes of the sender. */
    resource: {
        [key: string]: unknown;
    };
    /** Whether a value had more than 2 MiB, or the record over 1,024 attributes. */
    truncated: boolean;
    /** With clocks=corrected: add this to `time`, as the analysis corrects its span or service. */
    clock_correction_ns: number;
};

export type TraceLogsAnswer = {
    /** Parameter `cursor` of the next page; null on the last one. */
    cursor: string | null;
    /** Set if the time was over before the page was full: how far the search came, in nanoseconds since 1970. `cursor` continues there. */
    searched_until: string | null;
    meta: Meta;
    /** The oldest first. */
    logs: TraceLogRecord[];
};

export type TraceOutline = {
    /** Start of the trace, nanoseconds since 1970. */
    start: string;
    /** Number of failed spans. */
    errors: number;
    /** Each before its children, which are sorted by start. */
    rows: OutlineRow[];
    /** A sentence for each finding, except failures. */
    findings: string[];
};

export type TraceRetention = {
    /** Id of the trace, in hexadecimal. */
    trace_id: string;
    /** In nanoseconds since 1970; null if it stays until it is unpinned. */
    kept_until: string | null;
    /** Why it is important. Empty for other traces. */
    reasons: ("pinned" | "incident" | "error" | "failed" | "slow")[];
    /** Who pinned it; empty without a login, and null without a pin. */
    pinned_by: string | null;
    /** Whether its copy has reached the limit of spans or log records. */
    truncated: boolean;
};

export type TracesAnswer = {
    /** In the order that `sort` selects. */
    traces: MatchingTrace[];
    /** Number of traces on all pages, or a lower bound if it is not exact. */
    total: number;
    /** Whether `total` is exact. */
    total_exact: boolean;
    /** Parameter `cursor` of the next page; null on the last one. */
    cursor: string | null;
    /** How patterns of the filter match, and the messages of `meta.hints`. */
    hints: string[];
    meta: Meta;
};

export type Trend = {
    group: {
        [key: string]: string | null;
    };
    /** Number of steps with a value. */
    n: number;
    /** stable also if the change is not significant. */
    verdict: ("up" | "down" | "stable") | null;
    line: Line | null;
    /** Null if nothing repeats at least three times. */
    season: Season | null;
    /** Null with fewer than ten values, or if they cover less time than lies between them and its end. */
    forecast: ForecastPoint[] | null;
};

export type TrendAnswer = {
    metric: MetricInfo;
    trends: Trend[];
    step_ns: number;
    confidence: number;
    meta: Meta;
};

export type Trigger = {
    /** release: a service runs a new version. flag, tenant, client: the affected traces have it in common. The text about a client can have personal data. traffic: there are more requests. */
    type: "release" | "flag" | "tenant" | "client" | "traffic";
    /** The change in one sentence. */
    text: string;
    service: string;
    /** Filter for the spans that show it. */
    q: string;
};

export type TypedValue = {
    type: string;
    value: string;
};

export type TypedValues = {
    tagValues: TypedValue[];
};

export type UnexaminedSeries = {
    reason: "too little history" | "no recent data" | "no limit" | "no full garbage collection";
    count: number;
    /** The names of up to three. */
    examples: string[];
};

export type Uptime = {
    "1d": number | null;
    "30d": number | null;
};

export type UsageAnswer = {
    at: string;
    cpu: number | null;
    memory: number | null;
    disk: number | null;
};

export type UserAnswer = {
    name: string;
    roles: string[];
    is_disabled: boolean;
    /** False until the user has accepted an invitation. */
    has_password: boolean;
    /** Nanoseconds since 1970. */
    changed_at: string;
};

export type UserChange = {
    roles: string[] | null;
    is_disabled: boolean | null;
};

export type UserList = {
    users: UserAnswer[];
};

export type ValuesAnswer = {
    values: AttributeValue[];
    /** Number of values in the sample, including those beyond the limit. */
    total: number;
    /** Size of the sample, which only has spans with the attribute: at most 50,000. */
    looked_at: number;
    meta: Meta;
};

export type Variable = {
    name: string;
    /** Default: the name. */
    title: string;
    /** Offer the values of this Prometheus label. */
    label: string;
    /** With `label`: only of these series. It can contain earlier variables. */
    selector: string;
    /** With `label`: only values that match this regular expression; of these, its group `value` or its first group. */
    pattern: string;
    /** Offer these values. */
    values: string[];
    /** Let users type the value. */
    free_text: boolean;
    /** Default: All if it is offered, else the first value. */
    default: string;
    /** Offer All, with which a matcher or filter accepts every value. */
    include_all: boolean;
    /** Let users select several values. */
    multi: boolean;
};

export type Verification = {
    /** Null for other actions than `check`, and on a cluster. */
    checked_parts: number | null;
    damaged_parts: DamagedPart[];
    /** Intact data that depends on another version of ClickHouse, with the remedy. Only for `check`. */
    format_problems: string[];
    /** What a repair would do to users and tokens. */
    consequences: string[];
};

export type VerificationRequest = {
    action: "check" | "repair" | "discard";
};

export type Versions = {
    /** Versions of the client. */
    client: string[];
    /** Versions of the server. */
    server: string[];
};

export type VersionsAnswer = {
    /** One entry for each version with requests. */
    versions: ServiceVersion[];
    meta: Meta;
};

export type View = {
    name: string;
    /** Path and query of a page. */
    url: string;
};

export type WarningEvent = {
    /** Kubernetes namespace. */
    namespace: string;
    /** Kind of the object, such as Pod. */
    kind: string;
    /** Name of the object. */
    name: string;
    /** The event's reason, such as BackOff. */
    reason: string;
    /** The event's text. */
    message: string;
    /** When it last occurred. */
    time: string;
};

export type WatcherAnswer = {
    id: string;
    name: string;
    location: string;
    /** Whether it reached the node; null if it could not find out. */
    reachable: boolean | null;
    at: string;
};

export type WeeklyReport = {
    title: string;
    /** Its page in the web UI. */
    path: string;
    sections: ReportSection[];
    week: string;
    previous_week: string;
    /** Null if it has not begun. */
    next_week: string | null;
};

"""The endpoints of alerting. Their handlers depend on `Alerting`."""

from functools import partial

from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Audience, Endpoint, prometheus_endpoint

from spanhouse_alerting.http_api import (
    alerts,
    analyses,
    baselines,
    incidents,
    prometheus,
    replay,
    rule_editing,
    rules,
    slos,
    summary,
)
from spanhouse_alerting.http_api.accepted_levels import accept_alert, accept_incident
from spanhouse_alerting.http_api.acknowledgements import acknowledge_alert, acknowledge_incident
from spanhouse_alerting.http_api.alertmanager import alerts as firing_alerts
from spanhouse_alerting.http_api.alertmanager import silences, status
from spanhouse_alerting.http_api.alertmanager.adapter import AlertmanagerAdapter, AlertmanagerError
from spanhouse_alerting.http_api.incident_requests import analyze_incident, merge_incidents, split_incident
from spanhouse_alerting.http_api.notifications import list_notifications, send_test
from spanhouse_alerting.http_api.receivers import delete_receiver, list_all_receivers, put_receiver, try_receiver

_write = partial(
    Endpoint, prefix="/alertmanager", adapter=AlertmanagerAdapter, error_model=AlertmanagerError, signals=()
)
_read = partial(_write, permission=Action.READ, is_query=False)
_probe = partial(_read, permission=Audience.PUBLIC, media_types={"text/plain": {"type": "string"}})
_prometheus = partial(prometheus_endpoint, is_query=False)
_read_state = partial(Endpoint, permission=Action.READ, signals=(), expires="alerts")
ENDPOINTS = [
    _read_state("GET /incidents", incidents.list_incidents, "Incidents with their causes"),
    _read_state(
        "GET /incidents/{id}", incidents.get_incident, "An incident with its alerts and history", has_environments=False
    ),
    Endpoint("POST /incidents/{id}/acknowledge", acknowledge_incident, "Acknowledge an incident", Action.ACKNOWLEDGE),
    Endpoint("POST /incidents/{id}/accept", accept_incident, "Accept its levels as usual", Action.CHANGE_RULES),
    Endpoint("POST /incidents/{id}/analyze", analyze_incident, "Search for the cause again", Action.CHANGE_INCIDENTS),
    Endpoint("POST /incidents/{id}/split", split_incident, "Move alerts to a new incident", Action.CHANGE_INCIDENTS),
    Endpoint("POST /incidents/{id}/merge", merge_incidents, "Merge two incidents", Action.CHANGE_INCIDENTS),
    _read_state("GET /alerts", alerts.list_alerts, "Alerts now, at an earlier instant or in a time range"),
    _read_state("GET /alerts/summary", summary.alerts_summary, "The state of alerting", is_query=False),
    Endpoint("POST /alerts/{fingerprint}/acknowledge", acknowledge_alert, "Acknowledge an alert", Action.ACKNOWLEDGE),
    Endpoint("POST /alerts/{fingerprint}/accept", accept_alert, "Accept its level as usual", Action.CHANGE_RULES),
    _read_state("GET /alerts/rules", rules.list_rules, "Rules with their health", is_query=False),
    Endpoint("PUT /alerts/rules/{name:path}", rule_editing.put_rule, "Store a simple rule", Action.CHANGE_RULES),
    Endpoint("DELETE /alerts/rules/{name:path}", rule_editing.delete_rule, "Delete a simple rule", Action.CHANGE_RULES),
    Endpoint("PUT /alerts/builtin/{name}", rule_editing.put_override, "Change a built-in rule", Action.CHANGE_RULES),
    Endpoint("POST /alerts/preview", rule_editing.preview_rule, "PromQL and YAML of a rule", Action.READ),
    Endpoint("PUT /alerts/groups/{name:path}", rules.put_group, "Store a rule group", Action.CHANGE_RULES),
    Endpoint("DELETE /alerts/groups/{name:path}", rules.delete_group, "Delete a rule group", Action.CHANGE_RULES),
    Endpoint(
        "POST /alerts/replay",
        replay.replay_group,
        "Alerts and notifications that a rule group would have caused",
        Action.READ,
        narrowing_hint="replay fewer rules or a shorter time",
    ),
    _read_state("GET /notifications", list_notifications, "Notifications with their delivery attempts"),
    Endpoint("POST /notifications/test", send_test, "Send a test message", Action.SEND_TEST),
    Endpoint("GET /slos", slos.list_slos, "Error budgets and burn rates", Action.READ),
    Endpoint("POST /slos/preview", slos.preview_slo, "The error budget that an objective would have", Action.READ),
    Endpoint(
        "GET /slos/{name:path}", slos.get_slo, "An objective with its burn-down", Action.READ, has_environments=False
    ),
    Endpoint("PUT /slos/{name:path}", slos.put_slo, "Store an objective", Action.CHANGE_SLOS),
    Endpoint("DELETE /slos/{name:path}", slos.delete_slo, "Delete an objective", Action.CHANGE_SLOS),
    _read_state("GET /receivers", list_all_receivers, "Receivers without their secrets", is_query=False),
    Endpoint("PUT /receivers/{name}", put_receiver, "Store a receiver", Action.CHANGE_RECEIVERS),
    Endpoint("DELETE /receivers/{name}", delete_receiver, "Delete a receiver", Action.CHANGE_RECEIVERS),
    Endpoint(
        "POST /receivers/{name}/test", try_receiver, "Test a receiver without storing it", Action.CHANGE_RECEIVERS
    ),
    Endpoint("GET /baselines", baselines.list_baselines, "Values of baselines with their expected ranges", Action.READ),
    Endpoint("GET /insights/capacity", analyses.forecast_capacities, "Forecast all capacities now", Action.READ),
    Endpoint("GET /insights", analyses.list_insights, "Results of analyses", Action.READ, expires="alerts"),
    # Alertmanager's API
    _read("GET /api/v2/alerts", firing_alerts.list_firing_alerts, "Firing alerts"),
    _write("POST /api/v2/alerts", firing_alerts.post_alerts, "Receive alerts", Action.POST_ALERTS),
    _read("GET /api/v2/alerts/groups", firing_alerts.list_alert_groups, "Firing alerts by notification group"),
    _read("GET /api/v2/silences", silences.list_silences, "Silences"),
    _write("POST /api/v2/silences", silences.post_silence, "Create or change a silence", Action.CHANGE_SILENCES),
    _read("GET /api/v2/silence/{id:path}", silences.get_silence, "A silence"),
    _write("DELETE /api/v2/silence/{id:path}", silences.expire_silence, "Expire a silence", Action.CHANGE_SILENCES),
    _read("GET /api/v2/receivers", status.list_receivers, "Names of the receivers"),
    _read("GET /api/v2/status", status.alertmanager_status, "Supported version of Alertmanager, and the routes"),
    _probe("GET /-/healthy", status.alertmanager_healthy, "Whether the process runs"),
    _probe("GET /-/ready", status.alertmanager_ready, "Whether the store is available", error_statuses=(503,)),
    _prometheus("GET /rules", prometheus.prometheus_rules, "Recording and alerting rules", replaces=True),
    _prometheus("GET /alerts", prometheus.prometheus_alerts, "Pending and firing alerts of rules"),
]

"""The query service with the endpoints of alerting, and a clock that tests set."""

import contextlib
from dataclasses import dataclass

import yaml
from jsonschema import Draft202012Validator
from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.http_api.endpoints import ENDPOINTS
from spanhouse_alerting.http_api.summary import AlertingSource
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_runtime.units import unix_milliseconds
from starlette.testclient import TestClient

from tests.alerting.clock import NOON
from tests.query.http_api.schemas import strict
from tests.support.clock import Clock

MINUTE = 60_000
HOUR = 60 * MINUTE
SECRET = "s3cr3t"
SHOP, ORDER = 'shop "ü" \\ {{ $x }}', "GET /{{id}}"
ROUTES = f"""
global: {{resolve_timeout: 10m, smtp_auth_password: {SECRET}}}
route:
  receiver: team
  group_by: [alertname]
  group_wait: 30s
  labels: {{desk: ops, topic: '{{{{ (index .Alerts 1).Labels.alertname }}}}'}}
  routes:
    - {{matchers: ['severity="critical"'], receiver: on-call, continue: true, repeat_interval: 1h30m}}
    - {{match_re: {{team: "db|storage"}}, receiver: hook, group_by: ["..."], mute_time_intervals: [long-ago]}}
receivers:
  - {{name: team, log_configs: [{{}}]}}
  - {{name: on-call, labels: {{tier: pager}}}}
  - {{name: hook, webhook_configs: [{{url: "http://127.0.0.1:PORT/{SECRET}"}}]}}
inhibit_rules:
  - {{source_matchers: ['alertname="HostDown"'], target_matchers: ['alertname="Slow"'], equal: [host]}}
time_intervals:
  - name: long-ago
    time_intervals:
      - times: [{{start_time: "09:30", end_time: "24:00"}}]
        weekdays: ["monday:friday", sunday]
        days_of_month: ["-3:-1"]
        months: [may]
        years: ["2001:2002"]
        location: Europe/Berlin
"""
SETTINGS = {"config_file": "alertmanager.yml", "builtin_rules": False, "analysis": False}


class SharedConfiguration(Configuration):
    """Gives all tenants the files of the default one, so that each test can have its own tenant."""

    def of(self, tenant):
        return super().of("default")


@dataclass
class Api:
    """Sends local requests for one tenant, and checks each response against the OpenAPI document."""

    alerting: Alerting
    client: TestClient
    document: dict
    tenant: str = "default"

    @property
    def now(self):
        return self.alerting.clock()

    def advance(self, milliseconds):
        self.alerting.clock.now += milliseconds

    def step(self):
        self.client.portal.call(self.alerting.step)

    def firing_summaries(self):
        """Let a minute pass, and return the summaries of the firing alerts by name."""
        self.advance(MINUTE)
        self.step()
        alerts = self.get("/api/v1/alerts", {"state": "firing"})["alerts"]
        return {alert["name"]: alert["annotations"]["summary"] for alert in alerts}

    def store(self, *records):
        self.client.portal.call(self.alerting.write, self.tenant, records)

    def alert(self, name, *, state="firing", labels=None, **fields):
        fields = {"active_at": self.now, "fired_at": None if state == "pending" else self.now} | fields
        return Alert(labels={"alertname": name, **(labels or {})}, state=state, **fields)

    def request(self, method, path, body=None, *, status=200, headers=None, **options):
        headers = {"X-Scope-OrgID": self.tenant, **(headers or {})}
        response = self.client.request(method, path, json=body, headers=headers, **options)
        assert response.status_code == status, response.text
        media_type = response.headers.get("content-type", "").partition(";")[0]
        content = response.json() if "json" in media_type else response.text
        documented = self.document["paths"][self._route(method, path)][method.lower()]["responses"][str(status)]
        if media_type:
            schema = documented["content"][media_type]["schema"]
            Draft202012Validator(schema | {"components": self.document["components"]}).validate(content)
        return content

    def get(self, path, parameters=None, **options):
        return self.request("GET", path, params=parameters, **options)

    def post(self, path, body, **options):
        return self.request("POST", path, body, **options)

    def _route(self, method, path):
        routes = (route for route in self.client.app.routes if method in getattr(route, "methods", ()))
        return next(route.path_format for route in routes if route.path_regex.match(path))


def nanoseconds(milliseconds):
    return str(milliseconds * 1_000_000)


def create_alerting(store, folder, *, settings="", hook_port=1, clock=unix_milliseconds):
    """Return alerting with the files above, and the application that serves it."""
    (folder / "alertmanager.yml").write_text(ROUTES.replace("PORT", str(hook_port)))
    (folder / "alerting.yaml").write_text(yaml.safe_dump(SETTINGS | (yaml.safe_load(settings) or {})))
    query = QueryConfig(computed_metrics=COMPUTED_METRICS)
    options = AlertingOptions(configuration=SharedConfiguration(folder / "alerting.yaml"), query=query, clock=clock)
    registry = CollectorRegistry()
    alerting = Alerting(store, options, registry)
    endpoints, source = bind(ENDPOINTS, alerting), AlertingSource(alerting)
    return alerting, create_app(store, registry=registry, settings=query, more_endpoints=endpoints, alerts=source)


# The OpenAPI document takes two seconds to create, and is the same for each of these applications.
_document = {}


@contextlib.contextmanager
def running_api(store, folder, **options):
    # The store deletes by the real time, so the clock cannot begin at a fixed one.
    clock = Clock(NOON - 24 * HOUR)
    alerting, app = create_alerting(store, folder, clock=clock, **options)
    with TestClient(app, "http://localhost:8080", client=("127.0.0.1", 50000)) as client:
        if not _document:
            _document.update(strict(client.get("/openapi.json").json()))
        yield Api(alerting, client, _document)

"""Checks of one tenant in a real store, with results as agents send them and a clock that tests set."""

import hashlib
from dataclasses import dataclass, field
from functools import partial

from jsonschema import Draft202012Validator
from opentelemetry.proto.metrics.v1.metrics_pb2 import Exemplar
from prometheus_client import CollectorRegistry
from spanhouse_monitors.agreement import http_api as agreement_api
from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.nodes.registry import Registry
from spanhouse_monitors.service_health import http_api as health_api
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_storage import Store
from starlette.testclient import TestClient

from tests.alerting.clock import NOON
from tests.query.http_api.schemas import strict
from tests.query.service import fresh_tenant
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import key_values

REFUSED = {"error.type": "refused", "error.message": "connection refused", "check.phase": "connect"}


def at(seconds):
    """Return the unix milliseconds of a time in a test."""
    return NOON + round(seconds * 1000)


def nanoseconds(seconds):
    return at(seconds) * 1_000_000


def trace_id(name, location, seconds):
    return hashlib.sha256(f"{name} {location} {seconds}".encode()).hexdigest()[:32]


def run_metrics(name, location, seconds, outcome, *, duration=0.25, more=(), cause=REFUSED, fingerprint=0):
    """Return the metrics of a run. more: the name, value and attributes of other points."""
    attributes, time = {"check.name": name, "check.type": "http", "check.location": location}, nanoseconds(seconds)
    exemplar = Exemplar(
        trace_id=bytes.fromhex(trace_id(name, location, seconds)),
        filtered_attributes=key_values({} if outcome == "up" else cause),
    )
    revision = [Exemplar(filtered_attributes=key_values({"check.fingerprint": fingerprint}))] if fingerprint else []
    success, duration = (None, None) if outcome == "unknown" else (int(outcome == "up"), duration)
    return [
        gauge("probe.success", number(success, attributes, at=time, exemplars=revision), unit=""),
        gauge("probe.duration", number(duration, attributes, at=time, exemplars=[exemplar]), unit="s"),
        *(
            gauge(metric, number(value, attributes | own, at=time, exemplars=revision), unit="s")
            for metric, value, own in more
        ),
    ]


@dataclass
class Site:
    """Times are seconds since the start of the test."""

    store: Store
    file: object
    tenant: str = field(default_factory=fresh_tenant)
    now: int = NOON

    async def start(self, checks):
        """Define the checks, given as a YAML mapping on one line, and return a new process's agreement."""
        self.file.write_text(f"tenants: {{'{self.tenant}': {{checks: {checks}}}}}")
        return await self.restart()

    async def restart(self):
        catalogue = Catalogue(self.store, self.file, is_only_process=True, clock=lambda: self.now)
        await catalogue.refresh()
        queries = partial(TenantQueries, self.store)
        self.agreement = Agreement(catalogue, Registry(self.store, queries, clock=lambda: self.now), queries)
        return self.agreement

    def send(self, location, metrics):
        resource = {"service.instance.id": location, "spanhouse.agent.location": location}
        request = metrics_request({"spanhouse-agent": metrics}, resource=resource)
        self.store.insert_metrics(self.tenant, request.SerializeToString())

    def report(self, location, outcomes, name="shop", **options):
        """Store the results of a location, given as outcomes by time."""
        runs = (run_metrics(name, location, *run, **options) for run in outcomes.items())
        self.send(location, [metric for run in runs for metric in run])

    def register(self, location, seconds, *, has_stopped=False):
        point = number(None if has_stopped else 1.0, at=nanoseconds(seconds))
        self.send(location, [gauge("spanhouse.agent.uptime", point, unit="s")])

    async def step(self, seconds):
        self.now = at(seconds)
        return await self.agreement.step(self.tenant, self.now)

    async def state(self, seconds, name="shop"):
        self.now = at(seconds)
        return (await self.agreement.states(self.tenant, self.now))[name]

    async def recorded(self, metric, state):
        """Return the time and value of all stored points of a state, with repetitions."""
        sql = """
        SELECT toUnixTimestamp64Milli(ts) AS time, value FROM metric_numbers
        WHERE tenant = {tenant:String} AND metric = {metric:String}
            AND series IN (SELECT series FROM metric_series WHERE attributes['state'] = {state:String})
        ORDER BY ts
        """
        result = await self.store.queries.rows(sql, {"tenant": self.tenant, "metric": metric, "state": state})
        return [((row["time"] - NOON) // 1000, row["value"]) for row in result.rows]


class Api:
    """Serves the endpoints for the site of the current test, and checks responses against the OpenAPI document."""

    site: Site
    primary: tuple[str, int] | None = None

    def __init__(self, store, **app_options):
        options = {"clock": lambda: self.site.now}
        endpoints = bind(agreement_api.ENDPOINTS, agreement_api.ChecksApi(self, lambda: self.primary, **options))
        endpoints += bind(health_api.ENDPOINTS, health_api.HealthApi(self, **options))
        app = create_app(store, registry=CollectorRegistry(), more_endpoints=endpoints, **app_options)
        self.client = TestClient(app, "http://localhost:8080", client=("127.0.0.1", 50000))
        self.document = strict(self.client.get("/openapi.json").json())

    def __getattr__(self, name):
        return getattr(self.site.agreement, name)

    def call(self, function, *arguments):
        return self.client.portal.call(function, *arguments)

    def get(self, path, parameters=None, *, status=200, headers=None):
        headers = {"X-Scope-OrgID": self.site.tenant, **(headers or {})}
        response = self.client.get(path, params=parameters, headers=headers)
        assert response.status_code == status, response.text
        routes = (route for route in self.client.app.routes if hasattr(route, "methods"))
        route = next(route.path_format for route in routes if route.path_regex.match(path))
        (content,) = self.document["paths"][route]["get"]["responses"][str(status)]["content"].values()
        Draft202012Validator(content["schema"] | {"components": self.document["components"]}).validate(response.json())
        return response.json()

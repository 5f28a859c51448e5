"""Alerting with a clock that the tests advance."""

from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting

from tests.alerting.clock import NOON

START = NOON


class Process:
    """Alerting in the only process of a store."""

    def __init__(self, store, path):
        self.store, self.path, self.now = store, path, START
        self.restart()

    def restart(self):
        self.registry = CollectorRegistry()
        options = AlertingOptions(configuration=Configuration(self.path), clock=lambda: self.now)
        self.alerting = Alerting(self.store, options, self.registry)

    async def step_at(self, *seconds):
        for second in seconds:
            self.now = START + second * 1000
            await self.alerting.step()

    def records(self, record_type):
        return list(self.alerting.state("default")[record_type].values())


def messages(webhook, path="/team"):
    documents = [request.json for request in webhook.requests if request.path == path]
    return [(document["status"], document["commonLabels"].get("alertname")) for document in documents]

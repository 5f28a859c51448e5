"""Tiers whose data is in real stores, and that send to a real collector. Each tier is a tenant with a key."""

from __future__ import annotations

import gzip
import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import Request, urlopen

from spanhouse_monitors.fleet.snapshot import build_snapshot
from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.upstream import Upstream
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_storage import Store

from tests.alerting.clock import NOON
from tests.query.service import fresh_tenant
from tests.support.metrics import gauge, metrics_request, number

MINUTE, HOUR = 60_000, 3_600_000
# The store deletes by the real time, so the tests cannot begin at a fixed one.
START = NOON - 48 * HOUR
CPU = "system.cpu.utilization"

_TOTALS = """
SELECT metric, attributes, sum(count) AS count, sum(sum) AS sum
FROM (SELECT * FROM metric_exponential_histograms WHERE tenant = {tenant:String} LIMIT 1 BY series, ts) AS p
INNER JOIN (SELECT series, attributes FROM metric_series LIMIT 1 BY series) AS s USING series
WHERE metric = {metric:String}
GROUP BY metric, attributes
"""


def report(node, region, zone, *metrics):
    """Return a request of an agent."""
    resource = {
        "service.instance.id": f"id-of-{node}",
        "host.name": node,
        "spanhouse.agent.location": zone,
        "cloud.region": region,
        "cloud.availability_zone": zone,
    }
    return metrics_request({"spanhouse-agent": metrics}, resource=resource)


def point(name, value, at, attributes=None):
    return gauge(name, number(value, attributes, at=at * 1_000_000))


def cpu(node, at, value=0.5, region="eu", zone="a"):
    return report(node, region, zone, point(CPU, value, at))


async def _empty_snapshot(_reader, min_nodes):
    return build_snapshot([], {}, {}, min_nodes)


@dataclass
class Tier:
    """A tenant of a store."""

    store: Store
    tenant: str = field(default_factory=fresh_tenant)
    key_file: Path | None = None

    def insert(self, *requests):
        self.store.insert_metrics(self.tenant, b"".join(request.SerializeToString() for request in requests))

    def start(self, *collectors, snapshot=_empty_snapshot, epoch=None, **options):
        """Return what a new leader of this tier has."""
        defaults = {"metrics": ("system.*", "service.*"), "min_nodes": 1}
        options = UpstreamOptions(collectors=collectors, tenant=self.tenant, **defaults | options)
        return Upstream(self.store, partial(TenantQueries, self.store), options, snapshot, epoch)

    def totals(self, metric=CPU):
        """Return count and sum of the received histograms, by the values of their attributes."""
        rows = self.store.rows(_TOTALS, {"tenant": self.tenant, "metric": f"rollup.{metric}"})
        return {" ".join(row["attributes"].values()): (row["count"], row["sum"]) for row in rows}


class Recipient(ThreadingHTTPServer):
    """Takes the place of a collector. It records each body, and passes it on or stores it in a tier.

    status: of its responses. With any status, it keeps the body, as if only the response had been lost.
    refuse: function that returns a status for the bodies that it does not keep.
    """

    def __init__(self, deliver):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.deliver = deliver
        self.status = 200
        self.refuse = lambda body: None
        self.bodies = []


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        content = gzip.decompress(body)
        refusal = self.server.refuse(content)
        if content and not refusal:
            self.server.bodies.append(content)
            self.server.deliver(self.path, dict(self.headers), body)
        self.send_response(refusal or self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@contextmanager
def _running(deliver):
    with Recipient(deliver) as recipient:
        thread = threading.Thread(target=recipient.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield recipient
        finally:
            recipient.shutdown()
            thread.join()


def storing_in(tier):
    return _running(lambda _path, _headers, body: tier.store.insert_metrics(tier.tenant, gzip.decompress(body)))


def repeating_to(url):
    """Run a proxy that sends each request twice."""

    def deliver(path, headers, body):
        for _ in range(2):
            urlopen(Request(url + path, body, headers)).close()

    return _running(deliver)

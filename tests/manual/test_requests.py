"""Each request that the manual shows gets the status that it promises, from a server with the data that it names."""

import json
import re
import shlex
import time
from itertools import pairwise
from urllib.parse import urlsplit

import httpx
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_runtime.units import MINUTE_NS

from tests.engines.answers import send
from tests.manual.reader import ROOT, SERVER_OPTIONS, Guide
from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, histogram, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

TRACE_ID = "d9ed5abfdb652728601f0ea59f1bfac0"
FAILING = "retries in 5"
# The requests with a placeholder or a file cannot run as they are written.
QUERY = re.compile(r"^    (curl (?:-G |-o \S+ )?'?http://127.0.0.1:8080/(?!.* -[HX] |.*/ID$).*)", re.MULTILINE)
WITH_HEADER = re.compile(
    r"^    (curl (?=.*-H )(?!.*(?:/ID/|/FINGERPRINT/| @)).*http://127.0.0.1:8080/.*)", re.MULTILINE
)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    now = time.time_ns()
    resource = {"deployment.environment.name": "production", "service.namespace": "shop", "team": "shop"}
    messages = []
    for version, at in (("2.4.0", now - 30 * MINUTE_NS), ("2.4.1", now - 3 * MINUTE_NS)):
        for service in ("storefront", "catalog", "cart", "checkout", "payment"):
            root = span("GET /search", kind=SERVER, start=at)
            root.trace_id = bytes.fromhex(TRACE_ID)
            database = {"db.system.name": "postgresql", "db.namespace": "shop"}
            query = span("SELECT", kind=CLIENT, parent=root, start=at, attributes=database)
            spans = request({service: [root, query]}, version=version)
            spans.resource_spans[0].resource.attributes.extend(key_values(resource))
            messages += [spans, logs_request({service: [record(at=at)]}, resource={"service.version": version})]
    point = HistogramDataPoint(time_unix_nano=now, count=1, bucket_counts=[1])
    gauges = [gauge(name, number(1, at=now)) for name in ("http.server.active_requests", "process.memory.usage")]
    messages.append(metrics_request({"cart": [histogram("http.server.request.duration", point), *gauges]}))
    with running_server("up", tmp_path_factory.mktemp("requests") / "data", *SERVER_OPTIONS) as server:
        send(server, *messages)
        eventually(lambda: b'"postgresql:shop"' in server.get("/api/v1/service-map?from=now-10m")[1])
        yield server


def parse_curl(command):
    """Return the URL of a curl command, and the parameters of its options -d and --data-urlencode."""
    words = shlex.split(command)
    (url,) = [word for word in words if word.startswith("http://")]
    data = [argument for option, argument in pairwise(words) if option in ("-d", "--data-urlencode")]
    parts = urlsplit(url)
    return f"{parts.path}?{parts.query}", dict(pair.partition("=")[::2] for pair in data)


def run(server, command):
    url, parameters = parse_curl(command)
    return server.get(str(httpx.URL(url).copy_merge_params(parameters)))


def find_commands(pattern):
    pages = (page.read_text("utf-8").replace("\\\n", "") for page in sorted(ROOT.glob("docs/**/*.md")))
    return [command for page in pages for command in pattern.findall(page)]


def test_documented_queries_succeed(server):
    commands = [command for command in find_commands(QUERY) if FAILING not in command]
    responses = {command: run(server, command) for command in commands}

    assert len(responses) > 35
    assert {command: body for command, (status, body) in responses.items() if status != 200} == {}


def test_documented_requests_with_headers_succeed(server, reader):
    reader.connect(server)
    reader.replacements |= dict.fromkeys(("blog.example", "hooks.slack.com"), "127.0.0.1:9")
    commands = find_commands(WITH_HEADER)
    statuses = {command: reader.run(f"{command} -s -w '\\n%{{http_code}}'").splitlines()[-1] for command in commands}

    assert len(statuses) > 10
    assert {command: status for command, status in statuses.items() if status != "200"} == {}


def test_failing_query_gets_the_documented_error(server):
    blocks = Guide("docs/reference/api.md").blocks
    command, response = next(pair for pair in pairwise(blocks) if FAILING in pair[0])

    status, body = run(server, command)

    assert (status, json.loads(body)) == (400, json.loads(response))

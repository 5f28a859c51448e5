"""Sends the requests of `requests.txt` to a server with the data of a small shop, and keeps the responses."""

import json
import re
import socket
import time
from dataclasses import dataclass
from pathlib import Path
from string import Template
from urllib.parse import quote

import httpx
from opentelemetry.proto.metrics.v1.metrics_pb2 import Exemplar

from tests.engines.answers import QUIET, send
from tests.engines.traffic import HOUR, MINUTE, order_logs, orders, shop_metrics
from tests.support.command import running_server
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol
from tests.support.kubernetes import Cluster, pod
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import SECOND, key_values

URL = "http://127.0.0.1:8080"
_LINE = re.compile(r"(?P<status>\d+) (?P<method>[A-Z]+) (?P<target>\S+)(?: (?!->)(?P<body>.+?))?(?: -> (?P<names>.+))?")
_SECRET = re.compile(r"spanhouse_[\w-]{40,}")


@dataclass
class Example:
    method: str
    target: str
    body: str
    status: int
    response: str


def record(directory):
    """Return the OpenAPI document, and the examples in their order."""
    flags = (*QUIET, "--metrics-segment-age=200ms", "--query-timeout=2m")
    with running_server("up", directory / "data", *flags) as server:
        token = (server.data_dir / "owner.token").read_text().strip()
        values = {"directory": str(directory), "url": server.url, **_send_shop(server, token)}
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Accept": "*/*"}
        with httpx.Client(base_url=server.url, headers=headers, timeout=MAX_SECONDS, trust_env=False) as client:
            lines = Path(__file__).with_name("requests.txt").read_text().splitlines()
            examples = [_run(client, line, values) for line in lines if line and not line.startswith("#")]
        document = server.get_json("/openapi.json")
        # The pages show the default addresses, and nothing about the machine that has recorded them.
        ports = {"http": 8080, "otlp_grpc": 4317, "otlp_http": 4318}
        public = {server.addresses[name]: f"127.0.0.1:{port}" for name, port in ports.items()}
        public |= {str(directory): "/var/lib/spanhouse", f'"{socket.gethostname()}-': '"spanhouse-'}
    for example in examples:
        example.body, example.response = (_generalize(text, public) for text in (example.body, example.response))
    return document, examples


def _send_shop(server, token):
    now = time.time_ns()
    spans = _orders("1.4", now - 3 * MINUTE, now - 40 * MINUTE)
    send(server, _orders("1.3", now - 40 * MINUTE, now - 2 * HOUR), spans, order_logs(spans))
    send(server, shop_metrics(now - 150 * MINUTE, now + 10 * MINUTE, now - 3 * HOUR), _report_pod(now))
    send(server, _report_host("web-1", now), _report_host("retired", now - HOUR))
    enrolment = create_enrolment(server, bearer(token))
    assert enrol(server, enrolment["token"], agent_secret(), "web-2", location="paris")[0] == 200
    root, _, message, *_ = spans.resource_spans[0].scope_spans[0].spans
    return {"trace": root.trace_id.hex(), "span": message.span_id.hex()}


def _orders(version, last, first):
    spans = orders(*range(last, first, -30 * SECOND))
    for group in spans.resource_spans:
        attributes = group.resource.attributes
        (own_version,) = [attribute for attribute in attributes if attribute.key == "service.version"]
        own_version.value.string_value = version
        attributes.extend(key_values({"deployment.environment.name": "production", "team": "orders"}))
    return spans


def _report_pod(now):
    cluster = Cluster(now - 10 * MINUTE)
    cluster.run(pod("shop-1"), range(10), restarts=1, last="OOMKilled")
    return cluster.request()


def _report_host(name, at):
    agent = {"service.instance.id": name, "host.name": name, "spanhouse.agent.location": "paris"}
    agent["spanhouse.agent.coordinates"] = "48.86,2.35"
    usage = {"spanhouse.agent.uptime": 86_400.0, "system.cpu.utilization": 0.31, "system.memory.utilization": 0.58}
    metrics = [gauge(metric, number(value, at=at)) for metric, value in usage.items()]
    state = key_values({"runtime": "CPython 3.13.1", "platform": "Linux 6.12.9 (x86_64)", "sync.time": at})
    metrics.append(gauge("spanhouse.agent.errors", number(0, at=at, exemplars=[Exemplar(filtered_attributes=state)])))
    return metrics_request({"spanhouse-agent": metrics}, resource=agent)


def _run(client, line, values):
    """Send the request of a line, and add the values that it names. A GET repeats until its response has them."""
    parts = _LINE.fullmatch(line)
    method, target = parts["method"], parts["target"]
    target = Template(target if target.startswith("/") else f"/api/v1/{target}").substitute(values)
    target = quote(target, safe="/?&=,:+%()")
    body = Template(parts["body"] or "").substitute(values)
    paths = dict(name.split("=") for name in (parts["names"] or "").split())

    def attempt():
        client.cookies.clear()
        response = client.request(method, target, content=body)
        assert response.status_code == int(parts["status"]), f"{line}: {response.status_code} {response.text}"
        values.update({name: _find(response.json(), path) for name, path in paths.items()})
        is_complete = all(values[name] is not None for name in paths)
        assert is_complete or method == "GET", f"{line}: {response.text}"
        return is_complete and Example(method, target, body, response.status_code, response.text)

    return eventually(attempt)


def _find(value, path):
    try:
        for key in path.split("."):
            value = value[int(key) if key.isdigit() else key]
    except (IndexError, TypeError):
        return None
    secret = _SECRET.search(json.dumps(value))  # an invitation has it in a link
    return secret[0] if secret else value


def _generalize(text, replacements):
    for own, public in replacements.items():
        text = text.replace(own, public)
    return _SECRET.sub("spanhouse_SECRET", text)

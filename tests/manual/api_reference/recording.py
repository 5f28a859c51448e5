"""Sends the requests of `requests.txt` to a server with the data of a small shop, and keeps the responses."""

import json
import re
import secrets
import socket
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from string import Template
from urllib.parse import quote

import httpx

from tests.alerting.delivery.recipients import http_recipient
from tests.engines.answers import QUIET
from tests.manual.api_reference.shop import ALERTING_FILE, send_shop, store_history
from tests.support.command import running_command, running_server
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_ports

URL = "http://127.0.0.1:8080"
_LINE = re.compile(r"(?P<status>\d+) (?P<method>[A-Z]+) (?P<target>\S+)(?: (?!->)(?P<body>.+?))?(?: -> (?P<names>.+))?")
_SECRET = re.compile(r"spanhouse_[\w-]{40,}")
_NOT_YET = (404, 409)


@dataclass
class Example:
    method: str
    target: str
    body: str
    status: int
    response: str


def record(directory):
    """Return the OpenAPI document, and the examples in their order."""
    store_history(directory / "data/engine")
    alerting_file = directory / "alerting.yaml"
    alerting_file.write_text("builtin_rules: false")
    # The local agent only tests a check. No stored check has its location, so it never reports this machine.
    flags = ("--no-self-tracing", "--no-self-metrics", "--metrics-segment-age=200ms")
    with (
        _running_group(directory) as (member, member_addresses),
        running_server("up", directory / "data", *flags, f"--alerting-file={alerting_file}") as server,
        http_recipient() as webhook,
    ):
        values = {"directory": str(directory), "url": server.url, "webhook": webhook.url}
        values |= send_shop(server, _read_token(server))
        # New rules and analyses run at once. Had they started without data, their next run would be minutes away.
        alerting_file.write_text(ALERTING_FILE)
        examples = _run_file("requests.txt", server, values) + _run_file("group_requests.txt", member, {})
        document = server.get_json("/openapi.json")
    # The pages show the default addresses, and nothing about the machine that has recorded them.
    ports = {"http": 8080, "otlp_grpc": 4317, "otlp_http": 4318}
    public = {server.addresses[name]: f"127.0.0.1:{port}" for name, port in ports.items()}
    public |= {address: f"{name}.example:4318" for name, address in member_addresses.items()}
    public |= {webhook.url: "http://127.0.0.1:9000"}
    public |= {str(directory): "/var/lib/spanhouse", f'"{socket.gethostname()}-': '"spanhouse-'}
    for example in examples:
        example.body, example.response = (_generalize(text, public) for text in (example.body, example.response))
    return document, examples


@contextmanager
def _running_group(directory):
    """Run two instances and a witness, and yield the first instance and the addresses of all.

    The shop's server is no member, because it would refuse changes whenever a busy machine costs it an election.
    """
    ports = dict(zip(("eu-1", "us-1", "tie"), free_ports(3), strict=True))
    addresses = {name: f"127.0.0.1:{port}" for name, port in ports.items()}
    members = " ".join(f"{name}=http://{address}" for name, address in addresses.items())
    key_file = directory / "members.key"
    key_file.write_text(secrets.token_hex())

    def flags(name):
        shared = f"--members={members}", f"--members-key-file={key_file}"
        return f"--member={name}", f"--otlp-http={addresses[name]}", *shared

    with ExitStack() as stack:
        witness = ("witness", f"--data-dir={directory / 'tie'}", *flags("tie"))
        stack.enter_context(running_command(directory / "tie.log", *witness))
        first = stack.enter_context(running_server("up", directory / "eu-1", *QUIET, *flags("eu-1")))
        stack.enter_context(running_server("up", directory / "us-1", *QUIET, *flags("us-1")))
        yield first, addresses


def _read_token(server):
    return (server.data_dir / "owner.token").read_text().strip()


def _run_file(name, server, values):
    headers = {"Authorization": f"Bearer {_read_token(server)}", "Content-Type": "application/json", "Accept": "*/*"}
    lines = Path(__file__).with_name(name).read_text().splitlines()
    with httpx.Client(base_url=server.url, headers=headers, timeout=MAX_SECONDS, trust_env=False) as client:
        return [_run(client, line, values) for line in lines if line and not line.startswith("#")]


def _run(client, line, values):
    """Send the request of a line, and add the values that it names. It repeats until they are available."""
    parts = _LINE.fullmatch(line)
    method, target = parts["method"], parts["target"]
    target = Template(target if target.startswith("/") else f"/api/v1/{target}").substitute(values)
    target = quote(target, safe="/?&=,:+%()")
    body = Template(parts["body"] or "").substitute(values)
    paths = dict(name.split("=") for name in (parts["names"] or "").split())

    def attempt():
        client.cookies.clear()
        response = client.request(method, target, content=body)
        if paths and response.status_code in _NOT_YET:
            return None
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
    except (LookupError, TypeError):
        return None
    secret = _SECRET.search(json.dumps(value))  # an invitation has it in a link
    return secret[0] if secret else value


def _generalize(text, replacements):
    for own, public in replacements.items():
        text = text.replace(own, public)
    return _SECRET.sub("spanhouse_SECRET", text)

"""Enrolment at a running server, by requests or by a real agent."""

import json
import secrets
from contextlib import contextmanager
from urllib.parse import urlencode

from tests.support.command import running_command


def create_enrolment(server, headers=None, **body):
    headers = {"content-type": "application/json", **(headers or {})}
    status, answer = server.post("/api/v1/enrolment-tokens", json.dumps(body).encode(), headers, "http")
    assert status == 200, answer
    return json.loads(answer)


def agent_secret():
    return f"spanhouse_agent_{secrets.token_urlsafe(32)}"


def bearer(secret):
    return {"authorization": f"Bearer {secret}"}


def enrol(server, token, secret, name, **host):
    """Return the status and the text of the answer."""
    host = {"id": f"id-{name}", "host_name": name, "location": "eu"} | host
    status, text = server.post(f"/enrol?{urlencode(host)}", b"", bearer(secret) | {"x-enrolment-token": token})
    return status, text.decode()


@contextmanager
def enrolling_agent(path, token, *flags):
    """Run an agent with the directory `agent` in a path, and yield a function that reads its log."""
    log, flags = path / "agent.log", (f"--data-dir={path / 'agent'}", "--interval=5s", "--scrapers=memory", *flags)
    with running_command(log, *flags, module="spanhouse_agent", cold=True, SPANHOUSE_AGENT_ENROLMENT_TOKEN=token):
        yield log.read_text

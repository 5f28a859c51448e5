"""Recipients on the loopback interface, and notifications for them."""

import json
import select
import socket
import threading
import time
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import anyio
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.notifier.sending import deliver
from spanhouse_alerting.receivers.receiver import GlobalSettings, Receiver
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.templates import NotificationTemplates
from spanhouse_runtime.config_file import parse_document

NOW = 1_700_000_000_000
EXTERNAL_URL = "http://127.0.0.1:1/spanhouse"
TEMPLATES = NotificationTemplates()
FAILING_TEMPLATE = '{{ reReplaceAll (printf "%s(" .Status) "" "" }}'


def alert(name="ErrorsHigh", *, state="firing", labels=None, **fields):
    defaults = {"active_at": NOW - 60_000, "fired_at": NOW, "annotations": {"summary": "ledger fails"}}
    if state == "resolved":
        defaults["resolved_at"] = NOW + 1500
    return Alert(labels={"alertname": name, "service": "ledger", **(labels or {})}, state=state, **defaults | fields)


def notification(*alerts, **fields):
    defaults = {"id": "n1", "receiver": "team", "group_key": "{}:{}", "reason": "changed", "created_at": NOW}
    return Notification(alerts=alerts or (alert(),), **defaults | fields)


def destinations(directory=None, fallback="", external_url=EXTERNAL_URL, **configs):
    """Return destinations with the receiver `team`, which is parsed like one in a file."""
    receiver = parse_document(json.dumps({"name": "team", **configs}), Receiver, "test.yml", directory)
    return Destinations({"team": receiver.with_defaults(GlobalSettings())}, TEMPLATES, external_url, fallback)


def attempt_delivery(message, targets, now=NOW):
    return anyio.run(deliver, message, targets, lambda: now)


def send(message=None, **configs):
    """Deliver a notification to a receiver with one integration, and return the attempt."""
    [result] = attempt_delivery(message or notification(), destinations(**configs))
    [attempt] = result.attempts
    return attempt


@dataclass
class Request:
    method: str
    path: str
    headers: Message
    body: bytes

    @property
    def json(self):
        assert self.headers["Content-Type"] == "application/json"
        return json.loads(self.body)


def relay(client, target):
    peers = {client: target, target: client}
    while data := (source := select.select(peers, [], [])[0][0]).recv(65_536):
        peers[source].sendall(data)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = Request(self.command, self.path, self.headers, body)
        self.server.requests.append(request)
        status, text, *headers = self.server.respond(request)
        content = text if isinstance(text, bytes) else text.encode()
        self.send_response(status)
        for name, value in [("Content-Length", len(content)), *headers]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_POST

    def do_CONNECT(self):
        self.server.requests.append(Request(self.command, self.path, self.headers, b""))
        with socket.create_connection(("127.0.0.1", int(self.path.rpartition(":")[2]))) as target:
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
            relay(self.connection, target)

    def log_message(self, *_):
        pass


class HttpRecipient(ThreadingHTTPServer):
    """Records requests. respond: returns the status, the body, and further headers."""

    request_queue_size = 128

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.requests = []
        self.respond = lambda request: (200, "ok")

    def handle_error(self, request, client_address):
        """Ignore clients that close the connection without reading the body."""


@contextmanager
def http_recipient(tls=None):
    with HttpRecipient(tls) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@contextmanager
def trickling_server(beginning):
    """Yield the port of a server that sends `beginning` and then endless bytes. Wait until its client disconnects."""

    def serve():
        with suppress(OSError), listener.accept()[0] as connection:
            connection.sendall(beginning)
            while True:
                time.sleep(0.02)
                connection.sendall(b"x")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield listener.getsockname()[1]
        # On a busy machine, the client may have given up before it connected.
        socket.create_connection(listener.getsockname()).close()
        thread.join()

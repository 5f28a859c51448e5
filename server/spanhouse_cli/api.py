"""The HTTP API of Spanhouse, as commands use it."""

import json
import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import wraps
from typing import Any, Protocol
from urllib.parse import urlencode

import click
from spanhouse_runtime.tenant import tenant_of
from spanhouse_server.configuration.sources import TOKEN_VARIABLE
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.errors import CommandError, Conflict, InvalidRequest, NotAllowed
from spanhouse_cli.flags import with_configuration
from spanhouse_cli.running_server import find_server
from spanhouse_cli.server_url import CommandConfiguration

JSON_FLAG = click.option("--json", "as_json", is_flag=True, help="Print the response of the server.")
_TIMEOUT_SECONDS = 300.0
_STREAM_TIMEOUT_SECONDS = 3600.0  # an export sends nothing while its filter finds nothing
_MAX_RETRY_SECONDS = 30


class Responder(Protocol):
    """What answers requests: a running server, or this process. url: empty for this process."""

    @property
    def url(self) -> str: ...

    def request(
        self,
        method: str,
        path: str,
        body: bytes | None,
        headers: Mapping[str, str],
        timeout: float,
        *,
        on_event: Callable[[bytes], None] | None = None,
    ) -> tuple[int, bytes]: ...


@dataclass(frozen=True, slots=True)
class Api:
    """The HTTP API for one tenant, by default that of the token. find: returns what answers, once a request is sent."""

    configuration: CommandConfiguration
    tenant: str = ""
    find: Callable[[CommandConfiguration], Responder] = find_server

    def request(self, path: str, body: object = None, **parameters: str | Sequence[str]) -> Any:
        """Return the JSON response to a GET, or to a POST if there is a body. Raises CommandError."""
        return self.send("GET" if body is None else "POST", path, body, **parameters)

    def send(self, method: str, path: str, body: object = None, **parameters: str | Sequence[str]) -> Any:
        """Return the JSON of a response, or None if it has no content. Raises CommandError."""
        return self._send(method, _add_query(path, parameters), body)

    @contextmanager
    def stream(
        self, path: str, body: object = None, **parameters: str | Sequence[str]
    ) -> Iterator[tuple[Mapping[str, str], Iterator[bytes]]]:
        """Provide the headers and the chunks of a running server's response to a GET, or to a POST if there is a body.

        Raises the errors of `request`, and CommandError at the end of the block if the response breaks off.
        """
        server, target = find_server(self.configuration), _add_query(path, parameters)
        method = "GET" if body is None else "POST"
        with server.open(method, target, _encode(body), self._headers("*/*"), _STREAM_TIMEOUT_SECONDS) as response:
            if response.status_code != 200:
                raise _read_error(server.url, target, response.status_code, response.read())
            yield response.headers, response.iter_bytes()

    def follow(self, path: str, body: object) -> Any:
        """Start a long task with a POST, print its progress, and return its result. Raises CommandError.

        It waits while another task runs. That of a killed command continues in the server.
        """
        events: dict[str, Any] = {}

        def on_event(line: bytes) -> None:
            if line.startswith(b"data:") and line.endswith(b"\n"):
                events.update(json.loads(line.removeprefix(b"data:")))
                if sentence := events.pop("progress", None):
                    click.echo(escape_control_characters(sentence), err=True)

        seconds = 0.5
        while True:
            try:
                self._send("POST", path, body, on_event)
                break
            except Conflict:
                click.echo("Waiting for another task of the server.", err=True)
                time.sleep(seconds := min(2 * seconds, _MAX_RETRY_SECONDS))
        if "error" in events:
            raise CommandError(events["error"]["detail"])
        if "result" not in events:
            raise CommandError("the connection ended before the task did; repeat this command")
        return events["result"]

    def label_values(self, name: str) -> set[str]:
        return set(self.request(f"/prometheus/api/v1/label/{name}/values")["data"])

    def _send(self, method: str, target: str, body: object, on_event: Callable[[bytes], None] | None = None) -> Any:
        responder = self.find(self.configuration)
        headers = self._headers("text/event-stream" if on_event else "application/json")
        code, response = responder.request(method, target, _encode(body), headers, _TIMEOUT_SECONDS, on_event=on_event)
        if code == 204 or (code == 200 and on_event):
            return None
        if code == 200:
            with suppress(ValueError):
                return json.loads(response)
        raise _read_error(responder.url, target, code, response)

    def _headers(self, accept: str) -> dict[str, str]:
        tenant = {"X-Scope-OrgID": self.tenant} if self.tenant else {}
        return {"Content-Type": "application/json", "Accept": accept, **tenant}


def _add_query(path: str, parameters: Mapping[str, str | Sequence[str]]) -> str:
    return f"{path}?{urlencode(parameters, doseq=True, errors='replace')}"


def _encode(body: object) -> bytes | None:
    return None if body is None else json.dumps(body).encode()


def _read_error(url: str, target: str, code: int, response: bytes) -> CommandError:
    detail = "is this Spanhouse?"
    with suppress(ValueError, AttributeError):
        detail = json.loads(response).get("detail", detail)
    if code == 401:
        if os.environ.get(TOKEN_VARIABLE, "").strip():
            detail = f"the token in {TOKEN_VARIABLE} is wrong, has expired or was revoked"
        detail += f"\nSet {TOKEN_VARIABLE} to a valid API token, or use the --data-dir of the server."
    message = f"{url}{target.partition('?')[0]} answered {code}: {detail}" if url else detail
    if code in (400, 413, 422):
        return InvalidRequest(message, detail)
    return {401: NotAllowed, 403: NotAllowed, 409: Conflict}.get(code, CommandError)(message)


def parse_tenant(text: str) -> str:
    try:
        return tenant_of(text)
    except ValueError:
        raise click.BadParameter("use 1 to 64 letters, digits and . _ -", param_hint="--tenant") from None


def with_api(function: Callable[..., None]) -> Callable[..., None]:
    """Add the flags that select a server and a tenant. The command gets an Api as its first argument."""

    @wraps(function)
    def command(configuration: CommandConfiguration, tenant: str | None, **values: Any) -> None:
        function(Api(configuration, parse_tenant(tenant) if tenant else ""), **values)

    option = click.option(
        "--tenant", metavar="NAME", help="Tenant of the data.  [default: the only one of the token, or `default`]"
    )
    decorated: Callable[..., None] = with_configuration(only=("data_dir", "http"), takes_url=True)(option(command))
    return decorated

"""Delivery of log lines to a server, with retries."""

import json
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus
from urllib.parse import quote, urlencode

import click
from spanhouse_server.configuration.sources import TOKEN_VARIABLE
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.errors import CommandError, NotAllowed
from spanhouse_cli.line_batches import find_batch_end
from spanhouse_cli.line_sources import FLUSH_SECONDS, LineSource
from spanhouse_cli.running_server import Server

_TIMEOUT_SECONDS = 30.0
_MAX_DELAY_SECONDS = 5.0
_RETRYABLE = (408, 429, 500, 502, 503, 504)


class LineSender:
    """Sends lines to `/v1/logs`. labels: the parameters of the URL. patience: seconds of retries after the input ends.

    is_stopping: set by a signal handler; the next failure is then the last one.
    """

    def __init__(self, server: Server, tenant: str, labels: Mapping[str, str], patience: float) -> None:
        self.refused_lines = 0
        self.is_stopping = False
        self.joins_lines = labels.get("join_lines") != "false"
        self._server = server
        self._headers = {"Content-Type": "text/x-log", **({"X-Scope-OrgID": quote(tenant)} if tenant else {})}
        self._labels = labels
        self._patience = patience

    def send(self, source: LineSource, lines: Sequence[bytes], read_at: int) -> None:
        """Send lines, and count those that the server refuses. Raises CommandError if it can accept none."""
        # With this time, the server recognizes a retry, and lines do not get the time at which an outage ends.
        parameters = {"log.file.path": str(source.path or ""), **self._labels, "observed_time": read_at}
        target = f"/v1/logs?{urlencode(parameters, errors='replace')}"
        status, response = self._post(source, target, b"\n".join(lines) + b"\n")
        if status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE and (half := len(lines) // 2):
            half = find_batch_end(lines, half) or find_batch_end(lines, len(lines) - 1) or half
            self.send(source, lines[:half], read_at)
            self.send(source, lines[half:], read_at + half)
        elif status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
            self._refuse(1, _describe(status, response))
        elif status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
            advice = f"Set {TOKEN_VARIABLE} to an API key, or to a token with the role sender."
            raise NotAllowed(f"{self._server.url} {_describe(status, response)}\n{advice}")
        else:
            self._read_result(status, response)

    def _read_result(self, status: int, response: bytes) -> None:
        if status == HTTPStatus.OK:
            with suppress(ValueError, AttributeError):
                result = json.loads(response).get("partialSuccess", {})
                if rejected := int(result.get("rejectedLogRecords", 0)):
                    self._refuse(rejected, result.get("errorMessage", ""))
                elif warning := result.get("errorMessage"):
                    report(f"Changed: {warning}")
                return
        advice = "" if status == HTTPStatus.BAD_REQUEST else "\nIs this the address `otlp_http` of Spanhouse?"
        raise CommandError(f"{self._server.url} {_describe(status, response)}{advice}")

    def _post(self, source: LineSource, target: str, body: bytes) -> tuple[int, bytes]:
        """Return the first response that is no temporary error. Raises CommandError when it gives up."""
        delay, failed_at = FLUSH_SECONDS, None
        while True:
            is_last_attempt = self.is_stopping
            try:
                status, response = self._server.request("POST", target, body, self._headers, _TIMEOUT_SECONDS)
            except CommandError as error:
                problem = f"does not answer ({error.__cause__})"
            else:
                if status not in _RETRYABLE:
                    if failed_at is not None:
                        report(f"{self._server.url} answers again.")
                    return status, response
                problem = _describe(status, response)
            if failed_at is None:
                failed_at = time.monotonic()
                report(f"{self._server.url} {problem}. Retrying.")
            if is_last_attempt or (source.is_finite and time.monotonic() - failed_at >= self._patience):
                raise CommandError(f"not all lines were sent: {self._server.url} {problem}")
            self._wait(delay)
            delay = min(2 * delay, _MAX_DELAY_SECONDS)

    def _wait(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while not self.is_stopping and time.monotonic() < deadline:
            time.sleep(FLUSH_SECONDS)

    def _refuse(self, count: int, reason: str) -> None:
        self.refused_lines += count
        report(f"Refused: {reason}")


def _describe(status: int, response: bytes) -> str:
    with suppress(ValueError, KeyError, TypeError):
        return f"answered {status}: {json.loads(response)['message']}"
    return f"answered {status}"


def report(message: str) -> None:
    click.echo(escape_control_characters(message), err=True)

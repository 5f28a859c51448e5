"""The command `spanhouse status`, which shows the state of a running server."""

from __future__ import annotations

import http.client
import json
import ssl
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import click
from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address
from spanhouse_server.configuration.loading import Configuration

from spanhouse_cli.errors import CommandError, not_running
from spanhouse_cli.flags import GroupedCommand, with_configuration
from spanhouse_cli.output import format_json, format_table, humanize_age, humanize_size

TIMEOUT_SECONDS = 5.0
_ALL_TENANTS = (
    "ingest.spans.stored",
    "ingest.points.stored",
    "ingest.log.segments",
    "ingest.log.bytes",
    "ingest.quarantined",
    "store.spans",
    "store.traces",
    "store.bytes_on_disk",
    "store.newest_span",
)
EXAMPLES = """
spanhouse status
spanhouse status --http 127.0.0.1:8080 --json
spanhouse status --data-dir ./traces
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=("data_dir", "http"))
@click.option("--json", "as_json", is_flag=True, help="Print the response of the server.")
def status(configuration: Configuration, as_json: bool) -> None:
    """Show the status of a running Spanhouse.

    Connects to --http if it is set, otherwise to the process that runs on --data-dir, otherwise to the default address.
    Exit code 1 means that no server answers or that it is not ready, so this works as a health check of a container.
    """
    server = _find_server(configuration)
    ready = server.get("/readyz")[0] == 200
    document = _read_status(server)
    click.echo(format_json(document) if as_json else _format_status(server, ready, document))
    if not ready:
        raise CommandError(f"Spanhouse at {server.url} runs, but is not ready")


@dataclass(frozen=True, slots=True)
class Server:
    """A running Spanhouse server. certificate: the only one to trust, None if the server does not use TLS."""

    address: Address
    certificate: Path | None

    @property
    def url(self) -> str:
        return f"{'https' if self.certificate else 'http'}://{self.address}"

    def get(self, path: str) -> tuple[int, bytes]:
        """Return status code and body of a response. HTTP proxies are ignored. Raises CommandError if there is none."""
        connection = self._connect()
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            reason = "the response is not HTTP"
            if isinstance(error, OSError):
                reason = error.strerror or str(error) or type(error).__name__
            raise CommandError(
                f"no Spanhouse answers at {self.url} ({reason}). Start one with `spanhouse up`, or select another one "
                "with --http or --data-dir"
            ) from error
        finally:
            connection.close()

    def _connect(self) -> http.client.HTTPConnection:
        host, port = self.address.host, self.address.port
        if self.certificate is None:
            return http.client.HTTPConnection(host, port, timeout=TIMEOUT_SECONDS)
        try:
            context = ssl.create_default_context(cafile=self.certificate)
        except OSError as error:
            raise CommandError(f"cannot read {self.certificate} (tls_cert): {error.strerror or error}") from error
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.check_hostname = False  # the address may not be in the certificate, which is trusted itself
        return http.client.HTTPSConnection(host, port, timeout=TIMEOUT_SECONDS, context=context)


def _find_server(configuration: Configuration) -> Server:
    settings = configuration.settings
    if not configuration.overrides("http", "data_dir") or settings.http.port == 0:
        content = runtime_file.read(settings.data_dir / "spanhouse.json") or {}
        if isinstance(content.get("http"), str):
            certificate = content.get("tls_cert")
            return Server(Address.parse(content["http"]).reachable, Path(certificate) if certificate else None)
        if configuration.origins["data_dir"].source == "flag":
            raise not_running(settings.data_dir, "--http")
    return Server(settings.http.reachable, settings.tls_cert)


def _read_status(server: Server) -> dict[str, Any]:
    code, body = server.get("/api/v1/status")
    if code == 403 and server.certificate:
        return {"status": "only for clients with a certificate"}
    with suppress(ValueError):
        if code == 200 and isinstance(document := json.loads(body), dict):
            return document
    raise CommandError(f"unexpected response {code} from {server.url}/api/v1/status: is this Spanhouse?")


def _format_status(server: Server, ready: bool, document: Mapping[str, Any]) -> str:
    rows = [("address", server.url), ("ready", "yes" if ready else "no")]
    return format_table([*rows, *((name, _format_value(name, value)) for name, value in _flatten(document))])


def _format_value(name: str, value: Any) -> str:
    text = value if isinstance(value, str) else json.dumps(value)
    if name.endswith((".bytes", ".bytes_on_disk")):
        text = humanize_size(value)
    if name == "store.newest_span":
        text = f"started {_format_age(value)}"
    if name == "ingest.last_refusal.at":
        text = _format_age(value)
    return f"{text} (all tenants)" if name in _ALL_TENANTS else text


def _format_age(unix_nanoseconds: str) -> str:
    return humanize_age(time.time() - int(unix_nanoseconds) / 1e9)


def _flatten(document: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the values in nested mappings, each with its full name, such as `ingest.log.bytes`."""
    for name, value in document.items():
        if isinstance(value, Mapping):
            yield from _flatten(value, f"{prefix}{name}.")
        elif value is not None:
            yield f"{prefix}{name}", value

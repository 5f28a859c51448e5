"""The command `spanhouse status`, which shows the state of a running server."""

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

import click
from spanhouse_runtime.units import humanize_size
from spanhouse_server.configuration.sources import TOKEN_VARIABLE

from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import GroupedCommand, with_configuration
from spanhouse_cli.output import format_age, format_json, format_table, format_time
from spanhouse_cli.running_server import Server, find_server
from spanhouse_cli.server_url import CommandConfiguration

_ALL_TENANTS = (
    "ingest.spans.stored",
    "ingest.points.stored",
    "ingest.records.stored",
    "ingest.log.segments",
    "ingest.log.bytes",
    "ingest.quarantined",
    "store.spans",
    "store.traces",
    "store.logs",
    "store.bytes_on_disk",
    "store.newest_span",
)
_USAGE = "store.data."
EXAMPLES = """
spanhouse status
spanhouse status --http 127.0.0.1:8080 --json
spanhouse status --data-dir ./traces
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=("data_dir", "http"), takes_url=True)
@click.option("--json", "as_json", is_flag=True, help="Print the response of the server.")
def status(configuration: CommandConfiguration, as_json: bool) -> None:
    """Show the status of a running Spanhouse.

    Connects to --url or --http if one is set, otherwise to the process that runs on --data-dir, otherwise to the
    default address. Exit code 1 means that no server answers, that it is not ready, or that a whole shard of its
    cluster is down.
    """
    server = find_server(configuration)
    ready = server.request("GET", "/readyz")[0] == 200
    document = _read_status(server)
    click.echo(format_json(document) if as_json else _format_status(server, ready, document))
    if not ready:
        raise CommandError(f"Spanhouse at {server.url} runs, but is not ready")
    replicas = (document.get("store") or {}).get("replicas") or []
    running = {replica["shard"] for replica in replicas if replica["is_up"]}
    if down := sorted({str(replica["shard"]) for replica in replicas if replica["shard"] not in running}):
        raise CommandError(f"no server of the shard {', '.join(down)} responds")


def _read_status(server: Server) -> dict[str, Any]:
    # Health checks of an open server stay out of the audit log.
    code, body = replace(server, token="").request("GET", "/api/v1/status")
    if code == 403 and server.url.startswith("https:"):
        return {"status": "only for clients with a certificate"}
    if code == 401 and server.token:
        code, body = server.request("GET", "/api/v1/status")
    if code in (401, 403):
        return {"status": f"only with a valid API token of a viewer in {TOKEN_VARIABLE}"}
    with suppress(ValueError):
        if code == 200 and isinstance(document := json.loads(body), dict):
            return document
    raise CommandError(f"unexpected response {code} from {server.url}/api/v1/status: is this Spanhouse?")


def _format_status(server: Server, ready: bool, document: Mapping[str, Any]) -> str:
    rows = [("address", server.url), ("ready", "yes" if ready else "no")]
    for name, value in _flatten(document):
        if name == "store.damaged_parts":
            rows += [("damage", f"{part['message']}; run `spanhouse verify`") for part in value]
        elif name == "store.warnings":
            rows += [("warning", warning) for warning in value]
        else:
            rows += map(_format_replica, value) if name == "store.replicas" else [(name, _format_value(name, value))]
    return format_table(rows)


def _format_replica(server: Mapping[str, Any]) -> tuple[str, str]:
    state = "up" if server["is_up"] else "down"
    if server["lag_seconds"]:
        state += f", {server['lag_seconds']:,} s behind"
    if server["readonly_tables"]:
        state += f", read-only tables: {server['readonly_tables']} (is Keeper down?)"
    return f"shard {server['shard']}, replica {server['replica']}", state


def _format_usage(usage: Mapping[str, Any]) -> str:
    text = humanize_size(usage["bytes"])
    if usage.get("cold_bytes"):
        text += f" local, {humanize_size(usage['cold_bytes'])} cold"
    if usage["bytes_per_day"] is not None:
        text += f", {humanize_size(usage['bytes_per_day'])} per day"
    return f"{text}, since {format_time(usage['oldest'])}" if usage["oldest"] else text


def _format_value(name: str, value: Any) -> str:
    text = value if isinstance(value, str) else json.dumps(value)
    if name.endswith((".bytes", ".bytes_on_disk", ".cold_bytes", ".max_data_size")):
        text = humanize_size(value)
    if name == "store.newest_span":
        text = f"started {format_age(value)}"
    if name == "store.deleted_before":
        text = f"{format_time(value)} (max_data_size shortens the retention of spans and logs)"
    if name.startswith(_USAGE):
        text = _format_usage(value)
    if name == "store.history_since":
        text = f"{format_time(value)} (`spanhouse promote` is copying older data)"
    if name == "ingest.last_refusal.at":
        text = format_age(value)
    return f"{text} (all tenants)" if name in _ALL_TENANTS else text


def _flatten(document: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the values in nested mappings, each with its full name, such as `ingest.log.bytes`."""
    for name, value in document.items():
        if isinstance(value, Mapping) and prefix != _USAGE:
            yield from _flatten(value, f"{prefix}{name}.")
        elif value not in (None, ""):
            yield f"{prefix}{name}", value

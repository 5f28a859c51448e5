"""The command `spanhouse dashboards apply`, which stores the dashboards of a directory."""

import json
import re
from pathlib import Path
from typing import Any

import click

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line

EXAMPLES = """
spanhouse dashboards apply dashboards/
spanhouse dashboards apply dashboards/ --prune --dry-run
"""
_PATH = "/api/v1/dashboards"
_ID = re.compile(r"[A-Za-z0-9_-]{1,64}")


@click.group(cls=CommandGroup)
def dashboards() -> None:
    """Apply a directory of dashboards."""


@dashboards.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("directory", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("--prune", is_flag=True, help="Delete the dashboards that have no file, also those made in the web UI.")
@click.option("--dry-run", is_flag=True, help="Only validate the files, and show what would change.")
def apply(api: Api, directory: Path, prune: bool, dry_run: bool) -> None:
    """Create or replace a dashboard for each JSON file.

    The file shop.json becomes the dashboard with the id `shop`. Files can be exports of Spanhouse or of Grafana, and
    subdirectories are not read. If a file is invalid, nothing changes.
    """
    paths = sorted(path for path in directory.glob("*.json", case_sensitive=False) if not path.name.startswith("."))
    if not paths:
        raise CommandError(f"{directory} has no .json files")
    entries = api.request(_PATH)["dashboards"]
    stored_ids = {entry["id"] for entry in entries if not entry["shipped"]}
    reserved_ids = {entry["id"] for entry in entries if entry["shipped"]}
    contents: dict[str, Any] = {}
    for path in paths:
        if path.stem in reserved_ids or path.stem in contents:
            raise CommandError(f"{path}: a built-in dashboard or another file has the id {path.stem}; rename the file")
        contents[path.stem] = _read_dashboard(api, path)

    if prune and api.configuration.url:
        echo_line(f"Applying to {api.configuration.url}", err=True)
    suffix = " (dry run)" if dry_run else ""
    for key, content in contents.items():
        stored = api.request(f"{_PATH}/{key}") if key in stored_ids else {"dashboard": None, "revision": 0}
        if stored["dashboard"] == content:
            echo_line(f"{key} unchanged")
            continue
        if not dry_run:
            api.send("PUT", f"{_PATH}/{key}", content, revision=str(stored["revision"]))
        echo_line(f"{key} {'replaced' if key in stored_ids else 'created'}{suffix}")
    for key in sorted(stored_ids - contents.keys()) if prune else ():
        if not dry_run:
            api.send("DELETE", f"{_PATH}/{key}")
        echo_line(f"{key} deleted{suffix}")


def _read_dashboard(api: Api, path: Path) -> Any:
    """Return the dashboard in a file as the server would store it, and print what it leaves out."""
    if not _ID.fullmatch(path.stem):
        raise CommandError(f"{path}: the name becomes an id, so it can only have 1 to 64 letters, digits, _ and -")
    try:
        document = json.loads(path.read_bytes())
    except (ValueError, RecursionError) as error:
        raise CommandError(f"{path}: invalid JSON: {error}") from error
    if not isinstance(document, dict):
        raise CommandError(f"{path}: expected a JSON object")
    try:
        preview = api.request(f"{_PATH}/import/preview", document)
    except CommandError as error:
        raise CommandError(f"{path}: {error.message}") from error
    for note in preview["notes"]:
        echo_line(f"{path}: {note}", err=True)
    return preview["dashboard"]

"""The command `spanhouse dashboards apply`, which stores the dashboards of directories and files."""

import json
import re
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Any

import click

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.errors import CommandError, InvalidRequest
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line

EXAMPLES = """
spanhouse dashboards apply dashboards/
spanhouse dashboards apply dashboards/ --prune --dry-run
spanhouse dashboards apply dashboards/shop.json
"""
_PATH = "/api/v1/dashboards"
_ID = re.compile(r"[A-Za-z0-9_-]{1,64}")


@click.group(cls=CommandGroup)
def dashboards() -> None:
    """Apply a directory of dashboards."""


@dashboards.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("paths", metavar="PATH...", nargs=-1, required=True, type=click.Path(exists=True, path_type=Path))
@click.option("--prune", is_flag=True, help="Delete the dashboards that have no file, also those made in the web UI.")
@click.option("--dry-run", is_flag=True, help="Only validate the files, and show what would change.")
def apply(api: Api, paths: Sequence[Path], prune: bool, dry_run: bool) -> None:
    """Create or replace a dashboard for each JSON file.

    PATH is a file or a directory, whose subdirectories are not read. The file shop.json becomes the dashboard with the
    id `shop`. Files can be exports of Spanhouse or of Grafana. If a file is invalid, nothing changes.
    """
    if prune and not any(path.is_dir() for path in paths):
        raise click.UsageError("--prune needs a directory, because it deletes all other dashboards")
    files = [file for path in paths for file in _list_files(path)]
    entries = api.request(_PATH)["dashboards"]
    stored_ids = {entry["id"] for entry in entries if not entry["shipped"]}
    reserved_ids = {entry["id"] for entry in entries if entry["shipped"]}
    contents = _read_dashboards(api, files, reserved_ids)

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


def _list_files(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path]
    files = sorted(file for file in path.glob("*.json", case_sensitive=False) if not file.name.startswith("."))
    if not files:
        raise CommandError(f"{path} has no .json files")
    return files


def _read_dashboards(api: Api, files: Sequence[Path], reserved_ids: Collection[str]) -> dict[str, Any]:
    """Return the dashboards by id, as the server would store them. Prints the notes and errors of all files."""
    contents: dict[str, Any] = {}
    is_valid = True
    for file in files:
        try:
            preview = _preview(api, file, {*reserved_ids, *contents})
        except ValueError as error:
            preview = {"dashboard": None, "notes": [], "errors": [str(error)]}
        for message in (*preview["notes"], *(f"error: {text}" for text in preview["errors"])):
            echo_line(f"{file}: {message}", err=True)
        contents[file.stem] = preview["dashboard"]
        is_valid = is_valid and not preview["errors"]
    if not is_valid:
        raise CommandError("nothing was changed, because of the errors above")
    return contents


def _preview(api: Api, file: Path, used_ids: Collection[str]) -> Any:
    """Return the server's preview of an import. Raises ValueError if the file is no dashboard or has a wrong name."""
    if not _ID.fullmatch(file.stem):
        raise ValueError("the name becomes an id, so it can only have 1 to 64 letters, digits, _ and -")
    if file.stem in used_ids:
        raise ValueError(f"a built-in dashboard or another file has the id {file.stem}; rename the file")
    try:
        document = json.loads(file.read_bytes())
    except OSError as error:
        raise ValueError(f"cannot read it: {error.strerror}") from error
    except (ValueError, RecursionError) as error:
        raise ValueError(f"invalid JSON: {error}") from error
    if not isinstance(document, dict):
        raise ValueError("expected a JSON object")
    try:
        return api.request(f"{_PATH}/import/preview", document)
    except InvalidRequest as error:
        raise ValueError(error.detail) from error

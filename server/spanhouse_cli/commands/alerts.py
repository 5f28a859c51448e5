"""The commands `spanhouse alerts ...`, which check and try rules, and show alerts."""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.errors import CommandError, NotAllowed
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line, format_age, format_json, format_table, format_time

if TYPE_CHECKING:
    from spanhouse_alerting.configuration.check import FileContents

_FILES = click.argument("files", metavar="FILE...", nargs=-1, required=True, type=click.Path(path_type=Path))


@click.group(cls=CommandGroup)
def alerts() -> None:
    """Show alerts, and check and try rules and receivers.

    The commands connect to --url or --http if one is set, otherwise to the process that runs on --data-dir. Other
    servers that require a login need an API token in SPANHOUSE_TOKEN.
    """


@alerts.command(name="list", cls=GroupedCommand, epilog="spanhouse alerts list")
@with_api
@JSON_FLAG
def list_(api: Api, as_json: bool) -> None:
    """List the open incidents and the active alerts."""
    incidents = [item for item in api.request("/api/v1/incidents")["incidents"] if item["status"] != "resolved"]
    active = [alert for alert in api.request("/api/v1/alerts")["alerts"] if alert["state"] != "resolved"]
    if as_json:
        click.echo(format_json({"incidents": incidents, "alerts": active}))
        return
    for incident in incidents:
        cause = f" {incident['cause']['summary']}" if incident["cause"] else ""
        status = "recovering" if incident["recovering"] else incident["status"]
        echo_line(f"incident {incident['id']} ({incident['severity']}, {status}): {incident['title']}.{cause}")
    rows = [
        (_state(alert), alert["severity"], format_age(alert["started"]), alert["incident"] or "", _describe(alert))
        for alert in active
    ]
    click.echo(format_table([("STATE", "SEVERITY", "SINCE", "INCIDENT", "ALERT"), *rows]) if rows else "no alerts")


@alerts.command(cls=GroupedCommand, epilog="spanhouse alerts check alerting.yaml rules/*.yaml alertmanager.yml")
@with_api
@_FILES
def check(api: Api, files: Sequence[Path]) -> None:
    """Check rule files, Alertmanager files and alerting files.

    Also finds PromQL and templates that would fail later, invisible characters, patterns without a file, labels that
    contain $value, unreachable routes and, if Spanhouse runs, metrics and services that do not exist. Exit code 1 means
    that there is a problem.
    """
    contents, problems = _read_files(files, api.tenant or "default")
    problems += contents.find_problems()
    for warning in (*contents.find_key_warnings(), *contents.find_logql_warnings(partial(_ask_for_warnings, api))):
        click.echo(escape_control_characters(f"warning: {warning}"), err=True)
    if contents.groups or any(settings.analyses for settings in contents.settings.values()):
        try:
            problems += contents.find_missing_metrics(api.label_values("__name__"))
            if any(settings.slos for settings in contents.settings.values()):
                problems += contents.find_missing_services(api.label_values("service"))
        except CommandError as error:
            reason = "Spanhouse needs an API token" if isinstance(error, NotAllowed) else "no Spanhouse answers"
            click.echo(f"{reason}, so the names of metrics and services are not checked", err=True)
    for problem in problems:
        echo_line(problem)
    if problems:
        raise CommandError(f"problems: {len(problems)}")
    click.echo(f"no problems; rules: {sum(len(group.rules) for group in contents.groups.values())}")


def _ask_for_warnings(api: Api, query: str) -> list[str]:
    try:
        warnings: list[str] = api.request("/loki/api/v1/query", query=query)["warnings"]
    except CommandError:  # `check` says once that no Spanhouse answers
        return []
    return warnings


@alerts.command(cls=GroupedCommand, epilog="spanhouse alerts replay rules.yaml --from now-7d")
@with_api
@click.option("--from", "start", default="now-7d", show_default=True, metavar="TIME", help="Start of the time range.")
@click.option("--to", "end", default="now", show_default=True, metavar="TIME", help="End of the time range.")
@_FILES
def replay(api: Api, start: str, end: str, files: Sequence[Path]) -> None:
    """Show when rules would have fired in the past. Nothing is stored or sent."""
    contents, problems = _read_files(files, api.tenant or "default")
    if problems:
        raise CommandError("\n".join(problems))
    for warning in (*contents.warnings, *contents.find_missing_metrics(api.label_values("__name__"))):
        click.echo(escape_control_characters(f"warning: {warning}"), err=True)
    groups = contents.groups.values()
    dumps = [(group, group.model_dump(mode="json", by_alias=True, exclude_defaults=True)) for group in groups]
    reads_alerts = any("ALERTS" in rule.expr for group in groups for rule in group.rules)
    sources = [dump for group, dump in dumps if reads_alerts or any(rule.record for rule in group.rules)]
    for group, dump in dumps:
        body = {"group": dump, "other_groups": sources, "from": start, "to": end}
        answer = api.request("/api/v1/alerts/replay", body)
        fired = [alert for alert in answer["alerts"] if alert["fired"]]
        more = " or more" if answer["meta"]["truncated"] else ""
        echo_line(f"{group.name}: alerts: {len(fired)}{more}, notifications: {answer['total_notifications']}")
        rows = [(_format_time(alert["fired"]), _format_time(alert["ended"]), _describe(alert)) for alert in fired]
        if rows:
            click.echo(format_table([("FIRED", "RESOLVED", "ALERT"), *rows]))
        problems += answer["errors"]
    if problems:
        raise CommandError("\n".join(problems))


@alerts.command(name="test-message", cls=GroupedCommand, epilog="spanhouse alerts test-message team-shop")
@with_api
@click.argument("receiver")
def test_message(api: Api, receiver: str) -> None:
    """Send a test notification to a receiver, and show the responses."""
    notification = api.request("/api/v1/notifications/test", {"receiver": receiver})
    for attempt in notification["attempts"]:
        echo_line(
            f"{attempt['integration']}: {'delivered' if attempt['delivered'] else 'failed'}: {attempt['response']}"
        )
    if notification["outcome"] != "delivered":
        raise CommandError(f"the notification did not reach {receiver}")
    if not notification["attempts"]:
        echo_line(f"{receiver} has no recipients, so it discards all notifications")


@alerts.command(cls=GroupedCommand, epilog="spanhouse alerts analyse capacity --look-ahead 1w")
@with_api
@click.option("--look-ahead", metavar="DURATION", help="Replaces the `horizon` of each capacity.")
@click.argument("analysis", type=click.Choice(["capacity"]))
def analyse(api: Api, look_ahead: str | None, analysis: str) -> None:
    """Forecast now when hosts are full, and when the `capacities` of the alerting file reach their limits."""
    parameters = {"look_ahead": look_ahead} if look_ahead else {}
    insights = api.request(f"/api/v1/insights/{analysis}", None, **parameters)["insights"]
    rows = [(insight["analysis"], insight["summary"]) for insight in insights]
    click.echo(format_table(rows) if rows else "no host is filling up, and the alerting file has no `capacities`")


def _read_files(paths: Sequence[Path], tenant: str) -> tuple[FileContents, list[str]]:
    """Return the contents of the valid files, and the errors of the others."""
    from spanhouse_alerting.configuration.check import FileContents
    from spanhouse_runtime.config_file import InvalidFile

    contents, errors = FileContents(), []
    for path in paths:
        try:
            contents.read(path, tenant)
        except InvalidFile as error:
            errors += str(error).splitlines()
    return contents, errors


def _state(alert: dict[str, Any]) -> str:
    reasons = [reason for reason in ("silenced", "inhibited", "muted") if alert[f"{reason}_by"]]
    return ", ".join([alert["state"], *reasons])


def _describe(alert: dict[str, Any]) -> str:
    labels = {name: value for name, value in sorted(alert["labels"].items()) if name not in ("alertname", "severity")}
    return " ".join([alert["name"], *(f"{name}={value}" for name, value in labels.items())])


def _format_time(unix_nanoseconds: str | None) -> str:
    return "still firing" if unix_nanoseconds is None else format_time(unix_nanoseconds)

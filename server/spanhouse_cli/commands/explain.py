"""The command `spanhouse explain`, which shows what changed between two time ranges, and at which service."""

from collections.abc import Iterator, Mapping, Sequence
from textwrap import indent
from typing import Any

import click
from spanhouse_runtime.units import humanize_duration
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import format_json, format_table, format_time

EXAMPLES = """
spanhouse explain
spanhouse explain --from now-5m --service checkout --percentile 99
spanhouse explain --from now-6h --onset auto --scores
spanhouse explain --baseline-from now-25h --baseline-to now-24h --json
"""
_LATENCY_PARTS = {
    "self_ns": "within services",
    "gap_ns": "between services",
    "peer_ns": "databases and other peers",
    "calls_ns": "more, fewer or other calls",
}


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.option(
    "--from",
    "from_",
    metavar="TIME",
    help="Start of the window.  [default: the start of a change in the last hour, or else now-15m]",
)
@click.option("--to", metavar="TIME", help="End of the window.  [default: now]")
@click.option(
    "--onset",
    type=click.Choice(["auto"]),
    help="Find when the change began after --from, and begin the window there.  [default: auto without --from]",
)
@click.option(
    "--baseline-from",
    metavar="TIME",
    help="Start of the baseline.  [default: the hour before the change, or that ends five minutes before --from]",
)
@click.option("--baseline-to", metavar="TIME", help="End of the baseline. Use it with --baseline-from.")
@click.option(
    "--service", multiple=True, metavar="NAME", help="Only its requests and the spans below them. Can be repeated."
)
@click.option("--operation", metavar="NAME", help="Only this operation of --service.")
@click.option("--environment", metavar="NAME", help="Only this environment.  [default: all]")
@click.option("--percentile", metavar="NUMBER", help="Percentile of the latency, from 50 to 99.9.  [default: the mean]")
@click.option("--limit", metavar="NUMBER", help="Greatest number of causes.  [default: 10]")
@click.option("--scores", is_flag=True, help="Show the score of each cause, and the z of its evidence.")
@JSON_FLAG
def explain(api: Api, as_json: bool, scores: bool, **options: str | Sequence[str] | None) -> None:
    """Explain what changed, and at which service.

    Compares the traces of a window and their logs with those of a baseline. The verdict is `likely` if one cause
    clearly leads, `unclear` if none does, `no_change`, or `no_data` if a range has too few requests. The exit code is 0
    for each.
    """
    parameters = {name.rstrip("_"): value for name, value in options.items() if value is not None}
    if "from" not in parameters:
        parameters["onset"] = "auto"
    answer = api.request("/api/v1/explain", None, **parameters)
    has_searched = "onset" in parameters
    click.echo(format_json(answer) if as_json else _format_explanation(answer, has_searched, scores))


def _format_explanation(answer: Mapping[str, Any], has_searched: bool, with_scores: bool) -> str:
    overview = format_table(list(_overview(answer, has_searched)))
    causes = [_format_cause(rank, cause, with_scores) for rank, cause in enumerate(answer["causes"], 1)]
    improvements = [f"Better: {_format_evidence(item, with_scores)}" for item in answer["improvements"]]
    return "\n\n".join([_format_summary(answer), overview, *causes, *improvements])


def _format_summary(answer: Mapping[str, Any]) -> str:
    lines = [answer["headline"], *(line["text"] for line in answer["lines"])]
    return "\n  ".join(map(escape_control_characters, lines))


def _overview(answer: Mapping[str, Any], has_searched: bool) -> Iterator[tuple[str, str]]:
    yield "verdict", answer["verdict"]
    if has_searched:
        yield "start", format_time(answer["onset"]) if answer["onset"] else "none stands out"
    for trigger in answer["triggers"]:
        yield "trigger", trigger["text"]
    yield "window", _format_range(answer["window"])
    yield "baseline", _format_range(answer["baseline"])
    if errors := answer["errors"]:
        yield "errors", f"{_format_share(errors['before'])} → {_format_share(errors['after'])} of requests"
    if latency := answer["latency"]:
        before, after = latency["before_ns"], latency["after_ns"]
        name = "mean" if latency["percentile"] is None else f"p{latency['percentile']:g}"
        change = f"{humanize_duration(before)} → {humanize_duration(after)} ({_format_change(after - before)})"
        yield f"{name} latency", change
        for field, title in _LATENCY_PARTS.items():
            yield "", f"{_format_change(latency[field]):>9}  {title}"
    if answer["mix"]:
        yield "traffic mix", answer["mix"]["text"]
    for field, state in (("left_out", "missing"), ("estimated", "estimated")):
        if minutes := answer["meta"].get(field):
            yield "calls", f"{state} since {format_time(minutes['from'])}"


def _format_range(examined: Mapping[str, Any]) -> str:
    text = f"{format_time(examined['from'])} to {format_time(examined['to'])}"
    if traces := examined["traces"]:
        text += f", {traces:,} {'trace' if traces == 1 else 'traces'}"
        if examined["kept"] < 1:
            text += f" (a sample of {_format_share(examined['kept'])})"
    return text


def _format_cause(rank: int, cause: Mapping[str, Any], with_scores: bool) -> str:
    heading = f"{rank}. {cause['service']}"
    if with_scores:
        heading += f" (score {cause['score']:.1f}, {_format_share(cause['share'])} of all scores)"
    # The sentence of a cause is that of its strongest evidence, with what the attributes add.
    evidence = [item if index else {**item, "text": cause["text"]} for index, item in enumerate(cause["evidence"])]
    details = [_format_evidence(item, with_scores) for item in evidence]
    details += map(_format_attribute, cause["attributes"])
    return "\n".join([escape_control_characters(heading), *(indent(text, "   ") for text in details)])


def _format_evidence(evidence: Mapping[str, Any], with_scores: bool) -> str:
    strength = [evidence["type"]]
    if with_scores and evidence["z"]:
        strength.append(f"z = {evidence['z']:.1f}")
    if traces := evidence["traces"]:
        strength.append(f"{traces:,} {'trace' if traces == 1 else 'traces'}")
    rows = [
        ("evidence", ", ".join(strength)),
        ("filter", evidence["q"]),
        ("logs", evidence.get("logs_q") or ""),
        ("metric", evidence.get("metrics_q") or ""),
        ("examples", " ".join(evidence["examples"])),
        ("baseline", " ".join(evidence["baseline_examples"])),
    ]
    table = format_table([row for row in rows if row[1]])
    return f"{escape_control_characters(evidence['text'])}\n{indent(table, '  ')}"


def _format_attribute(difference: Mapping[str, Any]) -> str:
    return escape_control_characters(
        f'{difference["attribute"]} = "{difference["value"]}" in {_format_share(difference["selected_share"])} of the '
        f"affected spans and {_format_share(difference['rest_share'])} of the others."
    )


def _format_change(nanoseconds: int) -> str:
    return f"{'-' if nanoseconds < 0 else '+'}{humanize_duration(abs(nanoseconds))}" if nanoseconds else "0"


def _format_share(share: float) -> str:
    return "< 0.1 %" if 0 < share < 0.0005 else f"{round(share * 100, 1):g} %"

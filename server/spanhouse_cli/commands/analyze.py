"""The command `spanhouse analyze`, which groups spans or log records and prints their measures."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import click
from spanhouse_runtime.units import humanize_measure

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.flags import GroupedCommand, with_time_range
from spanhouse_cli.output import echo_line, echo_meta, format_json, format_table

EXAMPLES = """
spanhouse analyze --group-by root.tenant.id --measure 'sum(duration)' 'kind = client'
spanhouse analyze --group-by http.route,resource.service.version --measure 'p99(duration)' --compare
spanhouse analyze --group-by service --measure bytes
spanhouse analyze --signal logs --measure 'distinct(user.id)' 'severity >= error'
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("words", metavar="[FILTER]...", nargs=-1)
@click.option("--signal", type=click.Choice(["spans", "logs"]), help="What to analyze.  [default: spans]")
@click.option(
    "--group-by",
    multiple=True,
    metavar="NAMES",
    help="Up to three fields or attributes, with commas. attribute_key makes a group for each attribute.",
)
@click.option(
    "--measure",
    multiple=True,
    metavar="MEASURE",
    help="count, rate, error_ratio, bytes, distinct(NAME), or sum, avg, min, max or a percentile of duration, own_time "
    "or an attribute, such as p99(duration). Can be repeated.  [default: count]",
)
@with_time_range
@click.option("--service", metavar="NAME", help="Only spans or records of this service.")
@click.option("--spans", type=click.Choice(["all", "entry"]), help="All spans, or only requests.  [default: all]")
@click.option("--traces", metavar="FILTER", help="Only log records of traces that match this filter on spans.")
@click.option("--sort", metavar="MEASURE", help="The measure that orders the groups.  [default: the first]")
@click.option("--order", type=click.Choice(["desc", "asc"]), help="Direction of the order.  [default: desc]")
@click.option("--limit", metavar="NUMBER", help="Greatest number of groups.  [default: 10]")
@click.option("--compare", flag_value="true", default=None, help="Add the values of the period just before.")
@click.option("--person", metavar="NAME", help="The attribute that identifies a person. Withholds small groups.")
@click.option("--min-people", metavar="NUMBER", help="With --person: the least size of a group.  [default: 5]")
@JSON_FLAG
def analyze(
    api: Api, words: Sequence[str], group_by: Sequence[str], as_json: bool, **options: str | Sequence[str] | None
) -> None:
    """Group spans or logs, and measure each group.

    Prints a row for each group. Notes on standard error say if the answer is cut, estimated or sampled.
    """
    options |= {"q": " ".join(words), "group_by": ",".join(group_by)}
    parameters = {name.rstrip("_"): value for name, value in options.items() if value}
    answer = api.request("/api/v1/analyze", None, **parameters)
    click.echo(format_json(answer) if as_json else format_table(list(_rows(answer))))
    for note in _notes(answer):
        echo_line(note, err=True)
    echo_meta(answer["meta"])


def _rows(answer: Mapping[str, Any]) -> Iterator[list[str]]:
    names, measures = answer["group_by"], answer["measures"]
    periods = {"values": "", "previous": "previous "} if answer["previous_range"] else {"values": ""}

    def cells(row: Mapping[str, Any]) -> list[str]:
        units = enumerate(measure["unit"] for measure in measures)
        return [humanize_measure(row[period][index], unit) for index, unit in units for period in periods]

    yield [*names, *(prefix + measure["name"] for measure in measures for prefix in periods.values())]
    if not names:
        yield cells(answer["total"])
        return
    for group in answer["groups"]:
        yield [*("(missing)" if key is None else key or '""' for key in group["keys"]), *cells(group)]
    for title in ("other", "total"):
        if answer[title]:
            yield [f"({title})", *[""] * (len(names) - 1), *cells(answer[title])]


def _notes(answer: Mapping[str, Any]) -> Iterator[str]:
    if answer["other"]:
        yield f"Groups in the row (other): {answer['other_groups']:,}. Raise --limit to see more."
    if min_people := answer.get("min_people"):
        yield f"Groups of fewer than {min_people} people are withheld, also from the total."
    if estimates := [measure["name"] for measure in answer["measures"] if measure["is_estimate"]]:
        yield f"Estimated: {', '.join(estimates)}."

"""Handler of Loki's API for patterns. They are those of the page Logs, written for the line filter `|>`."""

import math
import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Literal

from anyio import to_thread
from pydantic import Field
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.compat.loki.drilldown import parse_log_query
from spanhouse_query.compat.loki.labels import LEVEL
from spanhouse_query.compat.loki.lines import IS_STRUCTURED
from spanhouse_query.compat.loki.parameters import LokiLabelsParameters
from spanhouse_query.compat.loki.pipeline import Pipeline
from spanhouse_query.compat.loki.streams import records_within
from spanhouse_query.compat.tempo.parameters import Step
from spanhouse_query.filters.log_patterns import constant_parts
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.logs.shapes import MAX_SHAPES, Shape, read_shapes
from spanhouse_query.store_access.compute_budget import check_deadline, stops_at_deadline

_MAX_PATTERNS = 300
_MAX_STEPS = 500
_MAX_WILDCARDS = 50
_EXAMPLE_BYTES = 512
_ANY = "<_>"
# A pattern cannot escape text that looks like a capture, and cannot have two captures in a row.
_CAPTURES = re.compile(r"(?:<\w+>|\N{REPLACEMENT CHARACTER})+")
# Beside a wildcard, other lines of the same shape can have a value between empty brackets or quotes.
_EMPTY = r"""(?:\(\)|\[\]|""|'')"""
_WITH_EMPTY_VALUES = re.compile(f"(?:{_EMPTY} ?)*{_ANY}(?: ?{_EMPTY})*")
_ESCAPED_IN_JSON = re.compile(r"""[^ -~]|["<>&]""")
_SHAPE_KEY = "cityHash64(service, shape, severity)"
_SAMPLES_SQL = f"""
SELECT
    transform({_SHAPE_KEY}, {{shape_keys:Array(UInt64)}}, {{numbers:Array(Int32)}}, -1) AS number, {LEVEL} AS level,
    sumMap([intDiv(toUnixTimestamp(ts), {{step:Int64}}) * {{step:Int64}}], [1]) AS samples
FROM logs WHERE %s AND number >= 0
GROUP BY number, level ORDER BY number, level"""


class LokiPatternsParameters(LokiLabelsParameters):
    step: Step | None = Field(None, description=f"Distance between samples: whole seconds, {_MAX_STEPS} steps at most.")


class LokiPattern(Answer):
    """The records of a pattern that have one level."""

    pattern: str
    level: str
    samples: list[tuple[int, int]] = Field(description="Start of a step in unix seconds, and its number of records.")


class LokiPatterns(Answer):
    """Patterns, the most frequent first."""

    status: Literal["success"] = "success"
    data: list[LokiPattern]
    warnings: list[str]


@stops_at_deadline
async def loki_patterns(context: RequestContext, parameters: LokiPatternsParameters) -> LokiPatterns:
    reader, query, time_range = context.reader, parse_log_query(parameters.query), parameters.range
    reader.time_range = time_range
    within = await records_within(reader, query, time_range)
    pipeline, _ = await Pipeline.prepare(reader, query, within, lambda _: None)
    where = await pipeline.statement.where(reader)
    shapes = await read_shapes(
        reader, where.sql, where.parameters, shape_key=_SHAPE_KEY, is_json=f"max({IS_STRUCTURED})"
    )
    answer = LokiPatterns(data=[], warnings=[])
    if damage := reader.find_damage():
        answer.warnings.append(damage.message)
    if not shapes:
        return answer

    groups = await to_thread.run_sync(_group_shapes, shapes)
    if len(groups) > _MAX_PATTERNS or len(shapes) == MAX_SHAPES:
        answer.warnings.append("only the most frequent patterns are listed")
    patterns = list(groups)[:_MAX_PATTERNS]
    numbers = {shape["shape_key"]: number for number, pattern in enumerate(patterns) for shape in groups[pattern]}
    min_step = (time_range.end - time_range.start) / _MAX_STEPS
    step = math.ceil(max(parameters.step or 0, min_step) / SECOND_NS)
    if parameters.step not in (None, step * SECOND_NS):
        answer.warnings.append(f"the step was increased to {step}s")
    values = {"shape_keys": list(numbers), "numbers": list(numbers.values()), "step": step}
    for row in await reader.rows(_SAMPLES_SQL % where.sql, where.parameters | values):
        samples = list(zip(*row["samples"], strict=True))
        answer.data.append(LokiPattern(pattern=patterns[row["number"]], level=row["level"], samples=samples))
    return answer


def _group_shapes(shapes: Sequence[Shape]) -> dict[str, list[Shape]]:
    """Return the shapes of each pattern, the most frequent pattern first."""
    groups: defaultdict[str, list[Shape]] = defaultdict(list)
    for shape in shapes:
        check_deadline()
        groups[_write_pattern(shape)].append(shape)
    return dict(sorted(groups.items(), key=lambda group: -sum(shape["records"] for shape in group[1])))


def _write_pattern(shape: Shape) -> str:
    """Return a pattern that matches the whole line of a shape's example."""
    first_line, line_break, _ = shape["example"].partition("\n")
    parts = constant_parts(first_line, shape["pattern"])
    if shape["is_json"] and not first_line.lstrip().startswith('{"'):  # the example is only the message
        parts = ["", *(_ESCAPED_IN_JSON.sub(_ANY, part) for part in parts), ""]
    if line_break or len(first_line.encode()) >= _EXAMPLE_BYTES:
        parts.append("")
    pattern = _WITH_EMPTY_VALUES.sub(_ANY, _ANY.join(parts))
    literals = _CAPTURES.split(pattern)
    if len(literals) > _MAX_WILDCARDS:
        literals[_MAX_WILDCARDS:] = [""]
    return _ANY.join(literals)

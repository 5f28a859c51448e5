"""Conditions for a value in JSON, such as `queues[0].length < 100`."""

import json
import re
from typing import Any

_STEP = re.compile(r"""(?:^|\.)([\w@$:/-]++)|\.?\[(?:(-?[0-9]+)|"([^"]*)"|'([^']*)')\]""")
_CONDITION = re.compile(rf"(?P<path>(?:{_STEP.pattern})+)\s*(?P<operator>[=!<>]=|[<>])\s*(?P<value>.+)")


def parse_json_path(text: str) -> list[str | int]:
    if not re.fullmatch(rf"(?:{_STEP.pattern})+", text):
        raise ValueError("expected a path in JSON, such as `token` or `orders[0].id`")
    path = [int(index) if index else name + "".join(quoted) for name, index, *quoted in _STEP.findall(text)]
    return path[1:] if re.match(r"\$($|[.\[])", text) else path  # the root, as in JSONPath


def parse_json_condition(text: str) -> dict[str, Any]:
    """Return a condition as agents get it. Its value is JSON text, which keeps large numbers exact."""
    if not (match := _CONDITION.fullmatch(text.strip())):
        raise ValueError("expected a path, an operator and a value, such as `status == ok` or `queues[0].length < 100`")
    path = parse_json_path(match["path"])
    try:
        value = json.loads(match["value"], parse_constant=str)
    except ValueError, RecursionError:
        if not re.fullmatch(r"[\w.-]+", value := match["value"]):
            raise ValueError("the value must be one word or JSON; put other text in double quotes") from None
    if match["operator"] not in ("==", "!=") and type(value) not in (int, float):
        raise ValueError(f"{match['operator']} needs a number")
    return {"text": match[0], "path": path, "operator": match["operator"], "value": json.dumps(value)}

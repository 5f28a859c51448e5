"""Formats a recorded request as a command, and its response as shortened JSON."""

import json
import shlex

from tests.manual.api_reference.document import find_operation, list_operations
from tests.manual.api_reference.recording import URL

_WIDTH = 90
_KEY_WIDTH = 20
_MAX_TEXT = 160
_MAX_LINES = 36
_MAX_SCALARS = 4


def format_examples(document, examples):
    """Return the lines of Markdown for the last example of each operation, by its method and route."""
    operations, lines = list_operations(document), {}
    for example in examples:
        key = find_operation(document, example.method, example.target)
        needs_token = operations[key].get("description") == "Roles: admin."
        lines[" ".join(key)] = _format_example(example, needs_token=needs_token).split("\n")
    return lines


def _format_example(example, *, needs_token):
    words = ["curl", *(["-X", example.method] if example.method != "GET" else []), shlex.quote(URL + example.target)]
    options = ['-H "Authorization: Bearer $SPANHOUSE_TOKEN"'] if needs_token else []
    if example.method not in ("GET", "DELETE"):
        options.append("-H 'Content-Type: application/json'")
    if example.body:
        options.append(f"-d {shlex.quote(example.body)}")
    command = " \\\n  ".join([" ".join(words), *options])
    if not example.response:
        return f"```sh\n{command}\n```\n\nThe response has the status {example.status}, and no content."
    status = "" if example.status == 200 else f"This response has the status {example.status}:\n\n"
    return f"```sh\n{command}\n```\n\n{status}{format_response(example.response)}"


def format_response(text):
    """Return a code block with the first item of each list, as deep as fits."""
    try:
        value = json.loads(text)
    except ValueError:
        return f"```text\n{text.strip()}\n```"
    if isinstance(value, dict) and "meta" in value:
        value["meta"] = value.pop("meta") and ...
    for depth in range(10, 0, -1):
        shortened = _format(value, depth, indent="")
        if shortened.count("\n") < _MAX_LINES:
            break
    return f"```json\n{shortened}\n```"


def _format(value, depth, indent):
    if value is ...:
        return "{…}"
    if not value or not isinstance(value, dict | list):
        is_long = isinstance(value, str) and len(value) > _MAX_TEXT
        return json.dumps(value[:_MAX_TEXT] + "…" if is_long else value, ensure_ascii=False)
    opening, closing = "{}" if isinstance(value, dict) else "[]"
    if not depth:
        return f"{opening}…{closing}"
    inner = indent + "  "
    if isinstance(value, list):
        count = 1 if isinstance(value[0], dict | list) else _MAX_SCALARS
        items = [_format(item, depth, indent) for item in value[:count]]
        return f"[{', '.join(items)}{', …' if len(value) > count else ''}]"
    members = [f"{json.dumps(key)}: {_format(member, depth - 1, inner)}" for key, member in value.items()]
    lines = _fill(members, _WIDTH - len(inner))
    if len(lines) == 1 and "\n" not in lines[0] and len(inner + lines[0]) < _WIDTH - _KEY_WIDTH:
        return f"{{{lines[0]}}}"
    return "{\n" + ",\n".join(inner + line for line in lines) + f"\n{indent}}}"


def _fill(members, width):
    lines = members[:1]
    for member in members[1:]:
        joined = f"{lines[-1]}, {member}"
        if len(joined) <= width and "\n" not in joined:
            lines[-1] = joined
        else:
            lines.append(member)
    return lines

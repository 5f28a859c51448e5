"""JSON documents whose strings are templates, such as the `payload` of a webhook."""

import json
import re
from contextlib import suppress

import yaml

from spanhouse_alerting.delivery.message import Message

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_ACTION = re.compile(r"{{.*?}}", re.DOTALL)
# The beginning of a list or a mapping. A title such as `[FIRING]` and a line such as `Alert: …` are none.
_STRUCTURE = re.compile(r"""\s*(\{|\[\s*[{\[,"']|- )""")


def render_json(value: object, message: Message, *, converts_scalars: bool, is_document: bool = False) -> object:
    """Expand all templates. A result that is JSON becomes a list or an object, or also a number or boolean.

    Alertmanager reads each result as YAML, which turns the summary `disk: full` into an object. Here that happens only
    for a whole document, or if the template itself begins a list or a mapping.
    """
    if isinstance(value, dict):
        return {
            message.render(key, key): render_json(item, message, converts_scalars=converts_scalars)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [render_json(item, message, converts_scalars=converts_scalars) for item in value]
    if not isinstance(value, str):
        return value
    is_structure = is_document or (converts_scalars and bool(_STRUCTURE.match(_ACTION.sub("", value))))
    text = message.render(value, message.subject, json=is_structure)
    with suppress(ValueError, RecursionError):
        parsed = json.loads(text)
        # The version 1.10 and the commit 12e345 must not change. Nor must a string that is not the result of toJson.
        is_exact = json.dumps(parsed, allow_nan=False) == text.strip()
        is_scalar = "toJson" in value if isinstance(parsed, str) else converts_scalars and is_exact
        return parsed if is_scalar or isinstance(parsed, dict | list) else text
    if is_structure:
        with suppress(yaml.YAMLError, ValueError, TypeError, RecursionError):
            # With aliases, a short annotation could expand to gigabytes.
            has_aliases = any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text, _LOADER))
            if not has_aliases and isinstance(parsed := yaml.safe_load(text), dict | list):
                return json.loads(json.dumps(parsed, allow_nan=False, default=lambda time: time.isoformat()))
        message.warn("a template in `payload` gave no valid JSON or YAML, sending a string; write values with toJson")
    return text

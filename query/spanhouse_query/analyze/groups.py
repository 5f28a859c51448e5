"""What identifies the groups of an analysis: their labels and filters. A key begins with the letter of its type."""

import json
import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from anyio import to_thread

from spanhouse_query.analyze.names import Name
from spanhouse_query.analyze.periods import Analysis, Result, spill_settings
from spanhouse_query.analyze.sizes import LABELS
from spanhouse_query.analyze.statements import ALL
from spanhouse_query.filters import LOG
from spanhouse_query.filters.formatting import format_value, value_type
from spanhouse_query.filters.lexer import STRING
from spanhouse_query.filters.nested_values import NESTED_TYPES, inner_values, nested_message, shown_value

_MAX_OTHER_VALUES = 10_000
_JSON_ITEM = re.compile(rf"{STRING}|[\w.+-]+")


def label_keys(keys: Iterable[str], empty: str = "") -> dict[str, str]:
    """Return a different label for each key of one name. A list that reads like a text gets brackets."""
    keys_by_label: dict[str, str] = {}
    for key in sorted(set(keys) - {""}, key=lambda key: (key[0] in NESTED_TYPES, key)):
        label = shown_value(key) or empty
        while label in keys_by_label:
            label = f"[{label}]"
        keys_by_label[label] = key
    return {key: label for label, key in keys_by_label.items()}


async def identify_groups(analysis: Analysis, result: Result, places: range) -> dict[int, dict[str, Any]]:
    """Return the fields of a response that identify the group at each place."""
    groups = [dict(zip(analysis.groups, result.cells[place, ALL]["keys"], strict=True)) for place in places]
    labels, shared_keys = {}, {}
    for name in analysis.groups:
        keys = {group[name] for group in groups if group[name]}
        labels[name] = await to_thread.run_sync(label_keys, keys)
        shared_keys[name] = await _find_shared_keys(analysis, result, name, keys)
    return {
        place: {
            "keys": [labels[name].get(key) for name, key in group.items()],
            **_filters(analysis, group, shared_keys),
        }
        for place, group in enumerate(groups)
    }


async def _find_shared_keys(analysis: Analysis, result: Result, name: Name, keys: set[str]) -> set[str]:
    """Return the keys whose filter may find other groups too. A group takes a row's first value, and a filter any."""
    if name.is_key:
        return {key for key in keys if key[1:] in LABELS}  # these have no filter at all
    if not keys or not result.cells[ALL, ALL]["may_overlap"]:
        return set()
    time_range = result.period.time_range
    where, build = await analysis.select(time_range), await analysis.build_statements(time_range, name)
    sql = build.other_values(where.sql)
    bound = where.parameters | build.bind.parameters | {"limit": _MAX_OTHER_VALUES}
    rows = await analysis.reader.rows_with(spill_settings(analysis.reader.pool.limits.memory), sql, bound)
    if len(rows) == _MAX_OTHER_VALUES:
        return keys
    texts = await to_thread.run_sync(_compared_texts, [row["other"] for row in rows])
    return {key for key in keys if key[1:] in texts}


def _compared_texts(values: Iterable[str]) -> set[str]:
    """Return the texts with which a filter finds some values."""
    texts: set[str] = set()
    for value in values:
        letter, text = value[0], value[1:]
        if letter in NESTED_TYPES:
            texts.update(inner[1:] for inner in inner_values(nested_message(letter, text)))
        elif letter == "j":
            texts.update(json.loads(item) if item[0] == '"' else item for item in _JSON_ITEM.findall(text))
        else:
            texts.add(text)
    return texts


def _filters(
    analysis: Analysis, keys: Mapping[Name, str], shared_keys: Mapping[Name, Collection[str]]
) -> dict[str, Any]:
    literals = {
        name: format_value(key[1:], value_type(name.target, key)) if key and key[0] not in NESTED_TYPES else None
        for name, key in keys.items()
    }
    has_filter = all(not key or (literals[name] and key not in shared_keys[name]) for name, key in keys.items())
    if analysis.subject is LOG and any(name.owner and not key for name, key in keys.items()):
        has_filter = False  # the group includes records without a stored trace, which `traces` cannot select
    filters: dict[str, list[str]] = {"q": [], "traces": []}
    for name, literal in literals.items() if has_filter else ():
        parameter = "traces" if analysis.subject is LOG and name.owner else "q"
        filters[parameter].append(name.condition(literal, analysis.subject))
    return {
        "literals": list(literals.values()),
        **{parameter: " and ".join(conditions) or None for parameter, conditions in filters.items()},
    }

"""The filter that finds the spans of a queue."""

import json
import re
from collections.abc import Collection
from functools import partial

from spanhouse_calls.qualified_names import GUESSED_MARK, OTHER_KEY_MARK
from spanhouse_storage.semantics.conventions import DESTINATION

_NAME_KEYS = (*DESTINATION, "messaging.destination.template")
_NAMED_BY_SERVICE = re.compile(r"\(queue of (.+)\)")
_quote = partial(json.dumps, ensure_ascii=False)


def build_message_filter(destination: str, stored_names: Collection[str]) -> str:
    """Return the filter. stored_names: the qualified names of peers, which show how spans name the queue."""
    if match := _NAMED_BY_SERVICE.fullmatch(destination):
        return f"service = {_quote(match[1])} and kind = producer"
    conditions = [f"{key} = {_quote(destination)}" for key in _NAME_KEYS]
    if any(destination + mark in stored_names for mark in (GUESSED_MARK, OTHER_KEY_MARK)):
        conditions.append(f"(kind in (producer, consumer) and {_quote(destination)})")
    return " or ".join(conditions)

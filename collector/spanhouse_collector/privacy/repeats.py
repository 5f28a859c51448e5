"""Masking of removed values in the message of their log record, into which loggers such as Serilog render them."""

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any

from spanhouse_collector.privacy.actions import MASK
from spanhouse_collector.privacy.geo import ADDRESS

MESSAGE_KEYS = frozenset({"msg", "message", "Message", "@m", "RenderedMessage", "event"})
_SIZES = range(4, 257)  # in bytes; shorter values are in many messages by chance
_MAX_VALUES = 32  # each takes a pass over the message


def select_texts(values: Iterable[Any]) -> list[str]:
    """Return the texts to search for, the longest first."""
    return sorted(islice(_find_texts(values), _MAX_VALUES), key=len, reverse=True)


def _find_texts(values: Iterable[Any]) -> Iterator[str]:
    """Yield texts and integers, also those in lists. `192.0.2.1:443` also gives its address."""
    for value in values:
        if isinstance(value, list):
            yield from _find_texts(value)
        elif type(value) in (str, int) and len(encoded := str(value).encode(errors="replace")) in _SIZES:
            yield str(value)
            yield from (address.decode() for address in ADDRESS.findall(encoded) if address != encoded)


def mask_repeats(message: str, texts: Iterable[str]) -> str:
    """Mask texts where they are whole words."""
    for text in texts:
        first, *others = message.split(text)
        parts = [first]
        for after in others:
            is_within_word = parts[-1][-1:].isalnum() or after[:1].isalnum()
            parts += text if is_within_word else MASK, after
        message = "".join(parts)
    return message

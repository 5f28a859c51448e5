"""Masking of removed values in the message of their log record, into which loggers such as Serilog render them."""

from collections.abc import Iterable
from typing import Any

from spanhouse_collector.privacy.actions import MASK

MESSAGE_KEYS = frozenset({"msg", "message", "Message", "@m", "RenderedMessage", "event"})
_SIZES = range(4, 257)  # in bytes; shorter values are in many messages by chance
_MAX_VALUES = 32  # each takes a pass over the message


def select_texts(values: Iterable[Any]) -> list[str]:
    """Return the texts and integers to search for, the longest first."""
    texts = [str(value) for value in values if type(value) in (str, int)]
    texts = [text for text in texts if len(text.encode(errors="replace")) in _SIZES]
    return sorted(texts[:_MAX_VALUES], key=len, reverse=True)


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

"""The base of all mappings in the definitions of checks."""

from __future__ import annotations

from collections.abc import Iterable
from difflib import get_close_matches

from pydantic import model_validator
from spanhouse_runtime.config_file import Section, reject


def suggest(name: str, candidates: Iterable[str]) -> str:
    """Return `; did you mean NAME?`, or nothing if no candidate is similar."""
    by_spelling = {candidate.casefold(): candidate for candidate in sorted(candidates)}
    matches = get_close_matches(name.casefold(), by_spelling, n=1, cutoff=0.7)
    return "".join(f"; did you mean {by_spelling[match]}?" for match in matches)


class Keys(Section):
    """A section that suggests corrections for unknown keys."""

    @model_validator(mode="before")
    @classmethod
    def _suggest_keys(cls, keys: object) -> object:
        if isinstance(keys, dict):
            hints = {key: cls.hint_for(key) for key in keys if key not in cls.model_fields and keys[key] is not None}
            if any(hints.values()):
                reject(((key,), f"this key is unknown{hint}") for key, hint in hints.items())
        return keys

    @classmethod
    def hint_for(cls, key: str) -> str:
        return suggest(key, cls.model_fields)

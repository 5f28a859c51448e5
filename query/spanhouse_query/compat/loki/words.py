"""The words that the line filters of a query need, for the index of words."""

import re
from itertools import chain, takewhile

from spanhouse_query.compat.loki import syntax
from spanhouse_query.filters.log_keys import ID_KEYS, LEVEL_KEYS, MESSAGE_KEYS
from spanhouse_query.filters.word_index import Requirement, indexed_words, require_one_of

# A rebuilt line of JSON has these words, but its record does not.
_UNINDEXED = " ".join(chain(MESSAGE_KEYS, LEVEL_KEYS, *ID_KEYS.values(), ["null"])).lower()
_TEXTS = r"(?:[\w :/=,|-]|\.[*+]?+)*+"
_ALTERNATIVE_TEXTS = re.compile(rf"(?:\(\?i\))?(?:\.\*)?(?:\((?:\?:)?({_TEXTS})\)(?:\.\*)?|({_TEXTS}))", re.ASCII)


def find_requirements(query: syntax.LogQuery) -> list[Requirement]:
    """Return what a record needs to pass the line filters that read its stored line."""
    stages = takewhile(lambda stage: not isinstance(stage, syntax.LineFormat | syntax.Unpack), query.stages)
    requirements = []
    for stage in stages:
        if isinstance(stage, syntax.LineFilter) and not stage.is_negated:
            texts = [text for option in stage.alternatives for text in _required_texts(option, stage.is_regex)]
            words = [[word for word in indexed_words(text) if word not in _UNINDEXED] for text in texts]
            requirements += require_one_of(words)
    return requirements


def _required_texts(option: str | syntax.IpRange, is_regex: bool) -> list[str]:
    """Return texts of which a matching line has the words of at least one. An empty text stands for unknown ones."""
    if isinstance(option, syntax.IpRange) or "\\" in option:  # an escape of JSON can begin a word
        return [""]
    if not is_regex:
        return [option]
    match = _ALTERNATIVE_TEXTS.fullmatch(option)
    return (match[1] or match[2] or "").split("|") if match else [""]

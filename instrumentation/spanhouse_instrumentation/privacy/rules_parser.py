"""Parser for privacy rules in YAML, from a file or from an environment variable."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import chain
from pathlib import Path

import yaml

from spanhouse_instrumentation.errors import warn
from spanhouse_instrumentation.privacy import actions
from spanhouse_instrumentation.privacy.mistakes import describe_mistake
from spanhouse_instrumentation.privacy.rules import Rule
from spanhouse_instrumentation.settings import PREFIX, split_list

_VARIABLE = f"{PREFIX}PRIVACY_RULES"
_LENGTH_OPTION = "to"
_DEFAULT_LENGTH = "256"
_SIMPLE_ACTIONS = {
    "keep": actions.keep,
    "mask": actions.mask,
    "bucket": actions.bucket,
    "ip_prefix": actions.ip_prefix,
    "url": actions.url,
    "scrub": actions.scrub,
}
ACTIONS = ("drop", "hash", "truncate", *_SIMPLE_ACTIONS)


class UnreadableRulesError(Exception):
    """No privacy rule can be read; the message contains the location and the reason."""


class _InvalidRuleError(Exception):
    """A single privacy rule is invalid; the message contains the reason."""


def is_yaml(value: str) -> bool:
    """Return whether the option for privacy rules contains the rules themselves instead of the path of a file."""
    return "\n" in value or ": " in value or value.lstrip()[:1] in ("[", "{")


def parse_rules(value: str, read_key: Callable[[], bytes]) -> list[Rule]:
    """Parse privacy rules from YAML text or from the path of a file; raise UnreadableRulesError if none can be read.

    An invalid rule is logged, and its attributes are dropped. read_key: called when a rule needs the key for hashes.
    """
    source = _VARIABLE if is_yaml(value) else value
    try:
        content = value if is_yaml(value) else Path(value).read_bytes()
        return _parse_document(yaml.compose(content, yaml.BaseLoader), source, read_key)
    except (OSError, ValueError, RecursionError, yaml.YAMLError) as error:
        mark = getattr(error, "problem_mark", None)
        line = f":{mark.line + 1}" if mark else ""
        reason = getattr(error, "problem", None) or getattr(error, "strerror", None) or type(error).__name__
        raise UnreadableRulesError(f"{source}{line}: cannot be read ({reason})") from error


def _parse_document(root: yaml.Node | None, source: str, read_key: Callable[[], bytes]) -> list[Rule]:
    if root is None:
        raise UnreadableRulesError(f"{source}: there are no rules in it (write `[]` if there are to be none)")
    if isinstance(root, yaml.ScalarNode):
        raise UnreadableRulesError(f"{source}: it is not a YAML list of rules")
    nodes = root.value if isinstance(root, yaml.SequenceNode) else [root]
    return [_parse_rule(node, f"{source}:{node.start_mark.line + 1}", read_key) for node in nodes]


def _parse_rule(node: yaml.Node, location: str, read_key: Callable[[], bytes]) -> Rule:
    entries: dict[str, tuple[str, ...]] = {}
    for key, patterns in _iterate_entries(node):
        entries[key] = entries.get(key, ()) + patterns
    lengths = entries.pop(_LENGTH_OPTION, None)
    try:
        rule = _create_rule(entries, lengths, read_key)
    except _InvalidRuleError as error:
        if patterns := tuple(dict.fromkeys(_find_possible_patterns(node))):
            warn_of_rules(f"{location}: {error}; dropping {', '.join(patterns)}")
            return Rule("drop", patterns)
        warn_of_rules(f"{location}: {error}; it names no attribute, so all without an earlier rule are masked")
        return Rule("mask", ("*",), actions.mask)
    for mistake in filter(None, map(describe_mistake, rule.patterns)):
        warn_of_rules(f"{location}: {mistake}")
    return rule


def _iterate_entries(node: yaml.Node) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield each action of a privacy rule in YAML, empty if there is none, with the attribute patterns after it."""
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            yield str(key.value), tuple(_iterate_patterns(value))
    else:
        yield "", tuple(_iterate_patterns(node))


def _iterate_patterns(node: yaml.Node) -> Iterator[str]:
    """Yield the attribute patterns in a YAML string or list of strings, and an empty pattern for anything invalid."""
    for item in node.value if isinstance(node, yaml.SequenceNode) else [node]:
        yield from split_list(item.value) or ("",) if isinstance(item, yaml.ScalarNode) else ("",)


def _find_possible_patterns(node: yaml.Node) -> Iterator[str]:
    """Yield everything in an invalid privacy rule that could be meant as the name of an attribute."""
    if isinstance(node, yaml.ScalarNode):
        yield from split_list(node.value)
    elif isinstance(node, yaml.SequenceNode):
        yield from chain.from_iterable(map(_find_possible_patterns, node.value))
    else:
        for key, value in node.value:
            if key.value != _LENGTH_OPTION:
                yield from () if key.value in ACTIONS else _find_possible_patterns(key)
                yield from _find_possible_patterns(value)


def _create_rule(
    entries: dict[str, tuple[str, ...]], lengths: tuple[str, ...] | None, read_key: Callable[[], bytes]
) -> Rule:
    if len(entries) != 1 or not set(entries) <= set(ACTIONS):
        keys = ", ".join(filter(None, entries)) or "nothing"
        raise _InvalidRuleError(f"a rule has one action, not {keys}; allowed are {', '.join(ACTIONS)}")
    ((action, patterns),) = entries.items()
    if not patterns or not all(patterns):
        raise _InvalidRuleError(f"{action} needs names of attributes or patterns such as http.request.header.*")
    if lengths is not None and action != "truncate":
        raise _InvalidRuleError(f"only truncate has the option `to`, not {action}")
    if action == "drop":
        return Rule(action, patterns)
    if action == "hash":
        return Rule(action, patterns, actions.create_hash(read_key()))
    if action == "truncate":
        length = _DEFAULT_LENGTH if lengths is None else ", ".join(lengths)
        if not length.isdecimal() or len(length) > 9:
            raise _InvalidRuleError(f"`to: {length}` is not a number of characters")
        return Rule(action, patterns, actions.create_truncate(int(length)), is_readable=True)
    return Rule(action, patterns, _SIMPLE_ACTIONS[action], is_readable=action == "url")


def warn_of_rules(message: str) -> None:
    warn(f"privacy rules, {message}")

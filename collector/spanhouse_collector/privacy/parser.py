"""Parser for privacy rules in YAML. Unlike `spanhouse-run`, which must go on, it refuses an invalid rule."""

import math
import re
from collections.abc import Iterable

import yaml
from spanhouse_runtime.config_file import InvalidFile, suggest
from spanhouse_runtime.tenant import TENANT_PATTERN

from spanhouse_collector.config import EVERY_OTHER
from spanhouse_collector.privacy import actions
from spanhouse_collector.privacy.rules import Rule
from spanhouse_collector.privacy.schema import SEVERITIES, TEXT_NAMES

_SIMPLE_ACTIONS = {
    "drop": actions.keep,
    "keep": actions.keep,
    "mask": actions.mask,
    "bucket": actions.bucket,
    "ip_prefix": actions.ip_prefix,
    "geo": actions.keep,
    "url": actions.url,
    "scrub": actions.scrub,
}
# What a condition can name besides attributes. The first is meant if it names nothing.
_ITEM_FIELDS = {"drop_spans": ("span:name",), "drop_logs": ("body", "severity"), "drop_metrics": ("metric:name",)}
ACTIONS = (*_SIMPLE_ACTIONS, "hash", "truncate", *_ITEM_FIELDS)
_DEFAULT_LENGTH = 256
_MAX_OPEN_BRACKETS = 16  # the time of PyYAML, and of `fnmatch` within a name, grows with the square of their number
_TEXT_PREFIXES = tuple({name.partition(":")[0] + ":" for name in TEXT_NAMES})


def parse_rules(content: str | bytes, source: str, key: bytes | None, max_length: float = math.inf) -> list[Rule]:
    """Parse a list of rules. Raises InvalidFile.

    source: its name in errors and metrics. key: for `hash`. max_length: of all names and values, with aliases expanded.
    """
    parser = _Parser(source, source, key, max_length)
    return parser.parse_list(parser.compose(content))


def parse_tenants(content: bytes, path: str, key: bytes | None) -> dict[str, list[Rule]]:
    """Parse a list of rules for all tenants, or lists by tenant and `*`. Raises InvalidFile."""
    parser = _Parser(path, "privacy_file", key)
    root = parser.compose(content)
    if not isinstance(root, yaml.MappingNode) or all(name.value in (*ACTIONS, "to") for name, _ in root.value):
        return {EVERY_OTHER: parser.parse_list(root)}
    sections = parser.parse_mapping(root)
    for tenant, node in sections.items():
        if tenant != EVERY_OTHER and not re.fullmatch(TENANT_PATTERN, tenant):
            raise parser.error(node, f"{tenant!r} is neither the name of a tenant nor '*'")
    return {tenant: parser.parse_list(node) for tenant, node in sections.items()}


class _ShallowLoader(yaml.BaseLoader):
    def fetch_more_tokens(self) -> None:
        if self.flow_level > _MAX_OPEN_BRACKETS:
            raise yaml.MarkedYAMLError(problem="too many brackets are open", problem_mark=self.get_mark())
        super().fetch_more_tokens()


class _Parser:
    def __init__(self, path: str, source: str, key: bytes | None, max_length: float = math.inf) -> None:
        self._path = path
        self._source = source
        self._key = key
        self._remaining_length = max_length

    def error(self, node: yaml.Node, reason: str) -> InvalidFile:
        return InvalidFile(f"{self._path}:{node.start_mark.line + 1}: {reason}")

    def compose(self, content: str | bytes) -> yaml.Node:
        try:
            root: yaml.Node | None = yaml.compose(content, _ShallowLoader)
        except yaml.MarkedYAMLError as error:
            line = error.problem_mark.line + 1 if error.problem_mark else 1
            hint = "; put quotes around a pattern that begins with *" if "alias" in str(error) else ""
            raise InvalidFile(f"{self._path}:{line}: {error.problem}{hint}") from error
        except (yaml.YAMLError, RecursionError) as error:
            raise InvalidFile(f"{self._path}:1: not valid YAML") from error
        if root is None:
            raise InvalidFile(f"{self._path}:1: there are no rules; write [] if there are to be none")
        return root

    def parse_list(self, node: yaml.Node) -> list[Rule]:
        return [self._parse_rule(rule) for rule in (node.value if isinstance(node, yaml.SequenceNode) else [node])]

    def parse_mapping(self, node: yaml.Node) -> dict[str, yaml.Node]:
        if not isinstance(node, yaml.MappingNode):
            raise self.error(node, "expected a rule such as `- drop: user.id`")
        entries: dict[str, yaml.Node] = {}
        for name, value in node.value:
            if not isinstance(name, yaml.ScalarNode) or name.value in entries:
                raise self.error(name, "a key is repeated, or is not text")
            entries[name.value] = value
        return entries

    def _parse_rule(self, node: yaml.Node) -> Rule:
        entries = self.parse_mapping(node)
        length = entries.pop("to", None)
        action = ", ".join(entries)
        if action not in ACTIONS:
            allowed = suggest(action, ACTIONS) or f"; allowed are {', '.join(ACTIONS)}"
            raise self.error(node, f"a rule has one action, not {action or 'nothing'}{allowed}")
        if length is not None and action != "truncate":
            raise self.error(length, f"only truncate has the option `to`, not {action}")
        origin = f"{self._source}:{node.start_mark.line + 1}"
        if action in _ITEM_FIELDS:
            return Rule(action, origin, conditions=self._parse_conditions(action, entries[action]))
        patterns = tuple(name.strip() for text in self._parse_texts(entries[action]) for name in text.split(","))
        if any(pattern.rpartition("]")[2].count("[") > _MAX_OPEN_BRACKETS for pattern in patterns):
            raise self.error(node, "too many brackets are open")
        self._check_text_names(node, patterns, TEXT_NAMES)
        if action == "hash":
            if self._key is None:
                raise self.error(node, "hash needs a secret key: set privacy_key_file, to the same key on all servers")
            return Rule(action, origin, patterns, actions.create_hash(self._key), key=self._key)
        if action == "truncate":
            if length is not None and not re.fullmatch("[0-9]{1,9}", str(length.value)):
                raise self.error(length, "`to` must be a number of characters")
            characters = _DEFAULT_LENGTH if length is None else int(length.value)
            return Rule(action, origin, patterns, actions.create_truncate(characters), characters)
        return Rule(action, origin, patterns, _SIMPLE_ACTIONS[action])

    def _parse_conditions(self, action: str, node: yaml.Node) -> dict[str, tuple[str, ...]]:
        is_mapping = isinstance(node, yaml.MappingNode) and node.value
        entries = self.parse_mapping(node) if is_mapping else {_ITEM_FIELDS[action][0]: node}
        conditions = {key: self._parse_texts(values) for key, values in entries.items()}
        self._check_text_names(node, conditions, _ITEM_FIELDS[action])
        if any("*" in key for key in conditions):
            raise self.error(node, "a condition needs the full name of an attribute; only its values can have *")
        if action == "drop_logs" and "severity" in conditions:
            severities = [severity.lower() for severity in conditions["severity"]]
            if not set(severities) <= set(SEVERITIES):
                raise self.error(entries["severity"], f"a severity is one of {', '.join(SEVERITIES)}")
            conditions["severity"] = tuple(f"{severity}*" for severity in severities)  # also for `warning`
        return conditions

    def _parse_texts(self, node: yaml.Node) -> tuple[str, ...]:
        items = node.value if isinstance(node, yaml.SequenceNode) else [node]
        if not items or not all(isinstance(item, yaml.ScalarNode) and item.value.strip(", ") for item in items):
            raise self.error(node, "expected a text or a list of texts, such as http.request.header.*")
        self._remaining_length -= sum(len(item.value) for item in items)
        if self._remaining_length < 0:
            raise self.error(node, "the rules are too long with their aliases expanded")
        return tuple(item.value for item in items)

    def _check_text_names(self, node: yaml.Node, patterns: Iterable[str], names: Iterable[str]) -> None:
        for pattern in patterns:
            if pattern.startswith(_TEXT_PREFIXES) and not any(map(Rule("", "", (pattern,)).expression.match, names)):
                raise self.error(
                    node, f"this rule cannot use {pattern}; besides attributes, there is {', '.join(names)}"
                )

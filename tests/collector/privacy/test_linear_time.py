"""The patterns of the Python code take linear time. Those of the native module use an engine that guarantees it.

Python does not count the steps of its engine, so this module counts those of a matcher that backtracks likewise.
"""

import re
from re import _compiler, _parser

import pytest
from spanhouse_collector.privacy import pairs, scrubbing, values
from spanhouse_collector.privacy.parser import parse_rules

from tests.collector.privacy.otlp_values import rewrite_attributes, rewrite_body

# These are only tried at one position.
ANCHORED = {"_JSON_START", "_JSON_PREFIX", "_OPENING_QUOTE", "_SCHEME", "_HOST", "_HEXADECIMAL", "_NUMBER"}
ANCHORED |= {"glob", "_OPTION", "_COMMA", "_CLOSING_BRACE"}
(GLOB,) = parse_rules("[{drop: '*a*a*a*b'}]", "rules", None)
PATTERNS = [
    *(
        item
        for module in (pairs, scrubbing, values)
        for item in vars(module).items()
        if isinstance(item[1], re.Pattern)
    ),
    ("glob", GLOB.expression),
]
UNITS = [*"a4 \\\"'[{@.-=&:", "a.", "a@", "a@a.", "eyJ", "-eyJ", "eyJa.", "://", "://a:", "basic ", "4111 ", "[ ", "?a"]
UNITS += ['\\"', '"a', "\x1b[", "\x1b]8;", "\\u001b[1", "&token", "1 stdout F ", ",a", "--a", "a?.", "auth "]
PREFIXES = ["", "a@", "bearer ", '"']


class Matcher:
    """Yields the positions at which a pattern can end, in the order of Python's engine, and counts the steps."""

    def __init__(self, pattern):
        self.tree = _parser.parse(pattern.pattern, pattern.flags)
        self.flags, self.atoms = pattern.flags, {}

    def count_steps(self, text, is_anchored):
        self.text, self.steps, self.groups, position = text, 0, {}, 0
        while position < (1 if is_anchored else len(text)):
            position = max(position + 1, next(self.sequence(self.tree.data, position), 0))
        return self.steps

    def sequence(self, nodes, position):
        if not nodes:
            yield position
            return
        for end in self.node(nodes[0], position):
            yield from self.sequence(nodes[1:], end)

    def node(self, node, position):
        self.steps += 1
        name, argument = node[0].name, node[1]
        if name == "BRANCH":
            for branch in argument[1]:
                yield from self.sequence(branch.data, position)
        elif name == "SUBPATTERN":
            for end in self.sequence(argument[3].data, position):
                self.groups[argument[0]] = self.text[position:end]
                yield end
        elif name == "GROUPREF":
            if self.text.startswith(self.groups[argument], position):
                yield position + len(self.groups[argument])
        elif name.startswith("ASSERT"):
            start = position - (argument[1].getwidth()[0] if argument[0] < 0 else 0)
            if (start >= 0 and next(self.sequence(argument[1].data, start), None) is not None) == (name == "ASSERT"):
                yield position
        elif name in ("MAX_REPEAT", "MIN_REPEAT"):
            yield from self.repeat(*argument, position, name == "MIN_REPEAT")
        elif name in ("ATOMIC_GROUP", "POSSESSIVE_REPEAT"):
            ends = (
                self.sequence(argument.data, position) if name == "ATOMIC_GROUP" else self.repeat(*argument, position)
            )
            if (end := next(ends, None)) is not None:
                yield end
        else:
            if id(node) not in self.atoms:
                self.atoms[id(node)] = _compiler.compile(_parser.SubPattern(self.tree.state, [node]), self.flags)
            if match := self.atoms[id(node)].match(self.text, position):
                yield match.end()

    def repeat(self, least, most, body, position, is_lazy=False):
        if is_lazy and least <= 0:
            yield position
        stack = [(position, self.sequence(body.data, position))]
        while stack:
            end = next(stack[-1][1], None) if len(stack) <= most else None
            if end is not None:
                if is_lazy and len(stack) >= least:
                    yield end
                stack.append((end, self.sequence(body.data, end)))
            else:
                start = stack.pop()[0]
                if not is_lazy and len(stack) >= least:
                    yield start


def find_superlinear_texts(name, pattern):
    matcher = Matcher(pattern)
    # Its repetitions are limited to 256, which only longer texts show.
    length = 900 if name == "_URL_PASSWORD" else 100
    for prefix in PREFIXES:
        for unit in UNITS:
            texts = (prefix + unit * (size // len(unit)) for size in (length, 2 * length))
            short, long = (matcher.count_steps(text, name in ANCHORED) for text in texts)
            if long > 2.5 * short + 50:
                yield prefix, unit


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "pattern"), PATTERNS, ids=[f"{index}{name}" for index, (name, _) in enumerate(PATTERNS)]
)
def test_twice_the_text_takes_twice_the_steps(name, pattern):
    assert list(find_superlinear_texts(name, pattern)) == []


def test_matcher_finds_a_quadratic_pattern():
    assert next(find_superlinear_texts("mail", re.compile(r"\w+@\w+"))) == ("", "a")


@pytest.mark.slow
@pytest.mark.parametrize("unit", ["{a:", "id=[", "id=?,", "id='", '"id":1,', "id=a.id ", "a@b.", "\\"])
def test_long_texts_are_searched_in_linear_time(unit):
    # Quadratic time would exceed the timeout of the test.
    text = "al@shop.example " + unit * (500_000 // len(unit))
    assert rewrite_body("[{drop: id}, {scrub: '*'}]", [text])[0].startswith("[mail]")
    assert rewrite_attributes("[{drop: id}, {scrub: '*'}]", {"a": text})["a"].startswith("[mail]")

"""Compares filters and parsers on random lines with a simple implementation of their description in Loki's manual."""

import json
import os
import random
import re

import pytest

from tests.query.compat.loki.client import Loki
from tests.support.effort import IS_FUZZING, examples

pytestmark = pytest.mark.slow

SEED = os.urandom(4).hex() if IS_FUZZING else 1
WORDS = [
    "a",
    "ab",
    "B",
    "500",
    "12",
    "1.5",
    "/pay",
    "a b",
    "x=1",
    "k n=7",
    'q"t',
    "b\\s",
    "é",
    "a,b",
    "50%",
    "(",
    "a:b",
]
KEYS = ["k", "n", "user", "http.path", "a-b"]
NAMES = [re.sub(r"\W", "_", key) for key in KEYS]


def json_line(rng):
    """Return a line in the order in which Spanhouse builds it again, which is that of most loggers."""
    members = {"level": rng.choice(["ERROR", "info"]), "message": rng.choice(WORDS)}
    members = {key: value for key, value in members.items() if rng.random() < 0.8}
    members |= {key: rng.choice([*WORDS, 500, 12, 1.5, True]) for key in rng.sample(["k", "n", "user"], 2)}
    if rng.random() < 0.5:
        members["http"] = {"path": rng.choice(WORDS), "in": {"n": rng.randrange(20)}}
    return json.dumps(members, separators=(",", ":"), ensure_ascii=False)


def logfmt_line(rng):
    def pair(key):
        word = rng.choice(WORDS)
        return key + "=" + (json.dumps(word, ensure_ascii=False) if re.search('[ ="]', word) else word)

    return " ".join(rng.choice([pair(key), pair(key), key]) for key in rng.choices(KEYS, k=4))


def text_line(rng):
    return " ".join(rng.choices(WORDS, k=rng.randint(1, 6)))


def parse_json(value, prefix=""):
    if not isinstance(value, dict):
        return {prefix[:-1]: value if isinstance(value, str) else json.dumps(value)}
    return {name: text for key, inner in value.items() for name, text in parse_json(inner, f"{prefix}{key}_").items()}


def parse_logfmt(line):
    labels = {}
    while line := line.lstrip():
        key = re.match("[^ =]*", line)[0]
        value, line = "", line[len(key) :]
        if line.startswith('="'):
            value, end = json.JSONDecoder().raw_decode(line[1:])
            line = line[1 + end :]
        elif line.startswith("="):
            value, _, line = line[1:].partition(" ")
        if value:
            labels.setdefault(re.sub(r"\W", "_", key), value)
    return labels


def parse_pattern(line, literals):
    labels = {}
    if line.startswith(literals[0]):
        line = line[len(literals[0]) :]
        for number, literal in enumerate(literals[1:]):
            labels[f"c{number}"], _, line = line.partition(literal) if literal else (line, "", "")
    return labels


def passes(text, operator, value):
    if operator == ">":
        return bool(re.fullmatch(r"[\d.]+", text)) and float(text) > value
    return (bool(re.fullmatch(value, text)) if "~" in operator else text == value) != operator.startswith("!")


def random_parser(rng, kind):
    """Return a stage, the names of its labels, and its reference."""
    if kind == "json":
        return "json", ["k", "user", "message", "http_path", "http_in_n"], lambda line: parse_json(json.loads(line))
    if kind == "logfmt":
        return "logfmt", NAMES, parse_logfmt
    if rng.random() < 0.5:
        regex = rng.choice([r"(?P<c0>\d+)(\.| )(?P<c1>[^ ]*)", r"^(?P<c0>a*)(?P<c1>.*?)b", r"(?i)(?P<c0>b)|(?P<c1>%)"])
        return f"regexp `{regex}`", ["c0", "c1"], lambda line: ((m := re.search(regex, line)) and m.groupdict("")) or {}
    literals = [rng.choice(["", "", "a"]), rng.choice([" ", "a", " a", "5", '"']), rng.choice(["", " ", "b "])]
    pattern = f"{literals[0]}<c0>{literals[1]}<c1>{literals[2]}"
    return f"pattern `{pattern}`", ["c0", "c1"], lambda line: parse_pattern(line, literals)


@pytest.fixture(scope="module")
def stored(service, shared_tenant):
    rng, loki = random.Random(SEED), Loki(service, shared_tenant)
    makers = {"json": json_line, "logfmt": logfmt_line, "text": text_line}
    lines = {kind: [make(rng) for _ in range(100)] for kind, make in makers.items()}
    loki.store(lines)
    return loki, lines


@pytest.mark.parametrize("kind", ["json", "logfmt", "text"])
def test_line_filters(stored, kind):
    (loki, lines), rng = stored, random.Random(f"{SEED}{kind}")
    for _ in range(examples(100)):
        line = rng.choice(lines[kind])
        start = rng.randrange(len(line))
        text, operator = line[start : start + rng.randint(1, 20)], rng.choice(["|=", "!=", "|~", "!~"])
        regex = re.escape(text).replace("5", r"\d") if "~" in operator else re.escape(text)
        stage = f"{operator} `{regex if '~' in operator else text}`"
        actual = set(loki.seconds(f'{{service_name="{kind}"}} {stage}'))
        with_text = actual if operator[0] == "|" else set(range(100)) - actual
        expected = {number for number, line in enumerate(lines[kind]) if re.search(regex, line)}
        assert with_text == expected, f"seed {SEED}: {stage}"


@pytest.mark.parametrize("is_formatted", [False, True], ids=["stored line", "formatted line"])
@pytest.mark.parametrize("kind", ["json", "logfmt", "text"])
def test_parsers_and_label_filters(stored, kind, is_formatted):
    (loki, lines), rng = stored, random.Random(f"{SEED}{kind}{is_formatted}")
    for _ in range(examples(24)):
        stage, names, parse = random_parser(rng, kind)
        name, operator = rng.choice(names), rng.choice(["=", "!=", "=~", "!~", ">"])
        value = 10 if operator == ">" else rng.choice(["a.*", r"\d+|", ".+"] if "~" in operator else [*WORDS, ""])
        # Without `keep`, the attributes that were derived from a line would be labels too.
        start = '| line_format "{{ __line__ }}" | keep none' if is_formatted else "| keep none" * (kind != "json")
        query = f'{{service_name="{kind}"}} {start} | {stage} | {name} {operator} {json.dumps(value)} | __error__=""'
        parsed = {n: parse(line) for n, line in enumerate(lines[kind]) if not re.search(r'"message":"[^"]*=', line)}

        actual = {n: labels for n, _, labels in loki.entries(query) if n in parsed}

        expected = {n: labels for n, labels in parsed.items() if passes(labels.get(name, ""), operator, value)}
        for labels in (actual, expected):
            labels |= {n: [labels[n].get(name, "") for name in names] for n in labels}
        assert actual == expected, f"seed {SEED}: {query}"

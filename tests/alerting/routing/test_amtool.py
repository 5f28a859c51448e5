"""Comparisons with amtool. Each process checks many cases at once."""

import json
import random
import subprocess

import pytest
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.routing.alertmanager_file import read_alertmanager_file
from spanhouse_alerting.routing.router import Router
from spanhouse_runtime.config_file import InvalidFile

from tests.support.programs import require_program

NAMES = ["team", "severity", "host"]
VALUES = ["", "a", "b", "ab", "a,b"]
PATTERNS = ["a|b", "a.*", ".+", ".*", "b?", "[^a]+", "(?i)A"]

EXPRESSIONS = r"""
    a{2} a{,2} a{2 {a} a{1,}? a{01} \d+ \D \w+ \W [^\W] [\d-z] \s \S a\b. a\B. \Qa.\E+ \Q( [[:alpha:]]+ [[:^digit:]]
    []a] [^]a] [a-] [-a] [a&&b] [a~~b] [[a] [+--] \pL \p{Greek} \p{^Greek} \PL [\p{Lu}1] \x61 \x{e9} \141 \0 \< \_ \-
    (?i)É (?i:A)a (?s). (?U)a+ (?P<name>a) (?m)a$\n^a ^a$ \Aa\z a| () (|a)+ . .+ ] } # a(?i)A|B (?i-s:A.) (?)a ^*a
    a** a*+ a??? a{2}{3} *a a|* (*) a{1001} (a{100}){11} a{3,2} ( ) a)|(b [a [] [b-a] [a-\d] [[:word2:]] \ \1 \8 \Z \e
    \u0061 \xg \p \p{Nothing} [\b] (?=a) (?!a) (?<=a) (?>a) (?#a) (?x)a (?u)a (?P=a) (?-)a \C \é
""".split()  # noqa: SIM905
TEXTS = [*"aAbB1٣éÉω_-.,&~[]<}(# \n\v", "aa", "aA", "a.", "a..", "aé", "a\na", "a{,2}", "a{2", "{a}", "a{01}"]


def write_file(path, routes, receivers):
    document = {
        "route": {"receiver": "root", "routes": routes},
        "receivers": [{"name": n} for n in ["root", *receivers]],
    }
    path.write_text(json.dumps(document))
    return path


def amtool(*arguments):
    return subprocess.run([require_program("amtool"), *arguments], capture_output=True, text=True, check=False).stdout


def assert_same_receivers(path, label_sets):
    router = Router(read_alertmanager_file(path))
    for labels in label_sets:
        pairs = [f'{name}="{value}"' for name, value in labels.items()]
        expected = amtool("config", "routes", "test", f"--config.file={path}", *pairs).strip().split(",")
        actual = router.receivers_of(Alert(labels=labels, state="firing", active_at=0))
        assert actual == list(dict.fromkeys(expected)), labels


def random_route(rng, receivers, depth):
    route = {"continue": rng.random() < 0.3}
    if rng.random() < 0.8:
        receivers.append(f"r{len(receivers)}")
        route["receiver"] = receivers[-1]
    for name in rng.sample(NAMES, rng.choice([0, 1, 1, 1, 2])):
        form = rng.choice(["match", "match_re", "=", "!=", "=~", "!~"])
        value = rng.choice(PATTERNS if form in ("match_re", "=~", "!~") else VALUES)
        if form.startswith("match"):
            route.setdefault(form, {})[name] = value
        else:
            route.setdefault("matchers", []).append(
                rng.choice(['{}{}"{}"', '{{ {} {} "{}" }}']).format(name, form, value)
            )
    return route | {"routes": [random_route(rng, receivers, depth - 1) for _ in range(rng.randint(0, depth))]}


@pytest.mark.slow
def test_random_trees_route_like_amtool(tmp_path):
    rng, receivers = random.Random(19), []
    trees = [random_route(rng, receivers, 4) | {"continue": True} for _ in range(30)]
    label_sets = [
        {"alertname": "A"} | {name: value for name in NAMES if (value := rng.choice(VALUES))} for _ in range(12)
    ]
    assert_same_receivers(write_file(tmp_path / "alertmanager.yml", trees, receivers), label_sets)


def is_accepted(path):
    try:
        read_alertmanager_file(path)
    except InvalidFile:
        return False
    return True


@pytest.fixture(scope="module")
def valid_expressions(tmp_path_factory):
    """Return the expressions that amtool accepts and those that Spanhouse accepts."""
    directory = tmp_path_factory.mktemp("expressions")
    paths = [
        write_file(directory / f"{index}.yml", [{"match_re": {"a": expression}}], [])
        for index, expression in enumerate(EXPRESSIONS)
    ]
    report = amtool("check-config", *paths)
    cases = list(zip(EXPRESSIONS, paths, strict=True))
    return {text for text, path in cases if f"'{path}'  SUCCESS" in report}, {
        text for text, path in cases if is_accepted(path)
    }


def test_same_regular_expressions_are_valid(valid_expressions):
    of_amtool, of_spanhouse = valid_expressions
    # Alertmanager only checks an expression inside the group that anchors it.
    assert (of_amtool - of_spanhouse, of_spanhouse - of_amtool) == ({"a)|(b"}, {r"\Q("})


@pytest.mark.slow
def test_regular_expressions_match_like_amtool(valid_expressions, tmp_path):
    routes = [
        {"match_re": {f"l{index}": expression}, "receiver": f"{expression.encode().hex()}-{index}", "continue": True}
        for expression in sorted(set.intersection(*valid_expressions))
        for index in range(len(TEXTS))
    ]
    path = write_file(tmp_path / "alertmanager.yml", routes, [route["receiver"] for route in routes])
    assert_same_receivers(path, [{f"l{index}": text for index, text in enumerate(TEXTS)}])

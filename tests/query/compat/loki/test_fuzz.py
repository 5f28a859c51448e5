"""Damaged LogQL gets an answer or a refusal. `make fuzz` tries new queries for FUZZ_SECONDS."""

import os
import random
import re
import time

import pytest

from tests.query.compat.loki.client import START, Loki
from tests.support.effort import IS_FUZZING, examples
from tests.support.spans import SECOND

QUERIES = [
    '{job=~"s.*", pod!="x"} |= "a" or ip("10.0.0.0/8") !~ `\\d+` |> "<_>a<_>" | decolorize | keep a, b="c"',
    '{job="shop"} | json a="b[0].c", d | logfmt --strict e="f" | (a > 5s or d <= 1KB) and n != -1.5 | drop a=~"x"',
    '{} | pattern "<a> <_>=<b>" | regexp `(?P<c>\\w+)` | line_format `{{ .a | trunc 2 }}{{ div .n 2 }}` | unpack',
    '{} | json | label_format a=b, c=`{{ if eq .n "1" }}{{ repeat 2 __line__ }}{{ end }}` | n = ip("::1") | json',
    'topk(3, sum by (a, n) (rate({job="shop"} | logfmt | __error__="" [1m] offset 1s))) / 2 > bool 1 or vector(0)',
    'quantile_over_time(0.5, {} | json | unwrap duration(n) | __error__="" [5m]) without (a) * on (job) group_left 1',
    'label_replace(absent_over_time({a="b"}[1m]) unless bytes_rate({} | json [1h]), "a", "$1", "b", "(.*)")',
]
TOKENS = [re.findall(r"\w+|\s+|.", query) for query in QUERIES]
ODD_TOKENS = [
    "\0",
    "\\",
    "'",
    "é",
    "%s",
    "{from:Int64}",
    "1e999",
    "9" * 30,
    "290y",
    "(" * 60,
    "\\ud800",
    "\\xff",
    "_",
    "0",
]


def damage(rng):
    tokens = list(rng.choice(TOKENS))
    for _ in range(rng.randint(1, 2)):
        start, source = rng.randrange(len(tokens)), rng.choice([*TOKENS, ODD_TOKENS])
        other = rng.randrange(len(source))
        tokens[start : start + rng.choice([0, 1, 1, 4])] = source[other : other + rng.choice([0, 1, 1, 4])]
    return "".join(tokens)


@pytest.mark.slow
def test_damaged_query_is_answered_or_refused(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"a": ['{"msg":"a b=c","n":1,"b":[{"c":2}]}', "a=1 n=2s", "", b"\xff"]}, {"job": "shop"})
    rng = random.Random(None if IS_FUZZING else 1)
    deadline, count = time.monotonic() + float(os.environ.get("FUZZ_SECONDS") or 0), 0
    while (count := count + 1) <= examples(800) or time.monotonic() < deadline:
        query = damage(rng)
        response = loki.get(query=query, step=10, end=START + 60 * SECOND)
        assert response.status_code in (200, 400, 422), f"{query!r}: {response.text}"

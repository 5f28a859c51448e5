"""Ten times as much text in a parameter or a member of a body causes about ten times as much work, or less.

Work is the CPU time of the server. Unlike a count of calls, it includes what happens within `re`. Unlike wall time, it
does not include waiting for other programs. The server runs no queries, whose cost would hide that of the parsers.
"""

import http.client
import re
import sys
import time
from collections import defaultdict
from contextlib import closing
from functools import partial
from itertools import cycle, islice

import pytest

from tests.support.command import invoke_command, running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.system.text_inputs import Operation

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="reads a CPU clock of Linux")]

LENGTH = 20_000  # fits into a URL, even if each character is escaped
MAX_GROWTH = 20  # linear work grows by at most 10, and quadratic work by up to 100
NEGLIGIBLE_SECONDS = 0.1
ATTEMPTS = 5
PARTS = 8  # each stays within the time limit of a test on a busy machine

# What is between « and » is repeated. Most shapes end badly, which makes patterns try each way to match.
SHAPES = ["«a»!", "«1»!", "a« »!", "«a.»!", "«a,»", '"«\\"»', "«(»a«)»", "«[»", "«{»", "«a=»'"]
FILTERS = ["«a=1 or »a=1", "«not »a=1", "«a:[» =", "a in («1,»1)", 'a=~"«(»a«)»"', "'«\\'»", "«\n»!"]
SELECTORS = ['{«a="1",»a="1"}', '{a=~"«[»"}', '{a=~"«a|»a"}', "«/*»", "«#\n»"]
PROMQL = [*SELECTORS, "«a+»a", "«abs(»a«)»", "«-»a", "a[«1s»]"]
LOGQL = ['{a="1"}«|="a"»', '{a="1"}|line_format "«{{»"', '{a="1"}|pattern "«<a»"', '{a="1"}|regexp "«(?P<»"']
TEMPLATES = ["«{{ 1 }}»", "«{{ if 1 }}»«{{ end }}»", "{{ «(»1«)» }}", "«${»", '{{ "«\\"»']
URLS = ["http://«a.»invalid", "http://«a:»", "http://a.invalid/«${»"]
MORE_SHAPES = {
    **dict.fromkeys(("traces", "where"), FILTERS),
    **dict.fromkeys(("expr", "errors", "total"), PROMQL),
    **dict.fromkeys(("match[]", "selector", "filter"), SELECTORS),
    **dict.fromkeys(("annotations", "labels", "body"), TEMPLATES),
    **dict.fromkeys(("http", "url", "proxy"), URLS),
    "q": [*FILTERS, "{«.a=1&&».a=1}", "{«(».a=1«)»}"],
    "query": PROMQL + LOGQL,
    "receiver": ["«(?<a>»a«)»"],
    "text": ["«- »a", "«{a: »"],
}
# These have one meaning within an API, although their descriptions differ.
COMMON_NAMES = {"from", "to", "start", "end", "step", "q", "service", "operation", "environment", "id", "tenant"}

# Values of required parameters and members, if "a" is not valid. Those for a part of a path take precedence.
VALUES = {
    **dict.fromkeys(("trace_id", "trace"), "ab" * 16),
    **dict.fromkeys(("start", "query.startTimeMin"), "2026-01-01T00:00:00Z"),
    **dict.fromkeys(("end", "query.startTimeMax"), "2026-01-01T00:01:00Z"),
    "endsAt": "2100-01-01T00:00:00Z",
    "step": "60",
    "q": "a=1",
    "roles": "viewer",
    "url": "/errors",
    "objective": 99,
    "tag": ".a",
    "labels": {"alertname": "a"},
    "settings": {"url": "http://127.0.0.1"},
    "text": "",
    "path": "/nonexistent/a",
}
VALUES_BY_PATH = {
    "/context": {"id": "0" * 40},
    "/linking-spans": {"span": "ab" * 8},
    "/sql": {"statement": "SELECT 1"},
    "/link-templates": {"url": "https://a.invalid/{file}"},
    "/weekly-report": {"receiver": "log", "week": "2026-01-05"},
    "/index/volume": {"query": '{a="1"}'},
    "/loki/": {"query": 'rate({a="1"}[1m])'},
    "/tempo/": {"q": "{} | rate()"},
}
# Members that depend on each other, by the title of their schema. The first set that has a given member is added.
COMBINATIONS = {
    "StoredDefinition": [
        {"http": "https://a.invalid"},
        {"heartbeat": "0 0 * * *", "time_zone": "UTC", "grace": "1m"},
        {"dns": "a.invalid", "name_server": "127.0.0.1"},
        {"tcp": "a.invalid:1", "writes": "a"},
        {"kafka_consumer": "a.invalid:1/a", "group": "a"},
        *({kind: ""} for kind in ("grpc", "ping", "kafka_producer")),
    ],
    "SimpleRuleBody": [{"service": "a", "threshold": 1}, {"query": "a", "unit": "s", "threshold": 1}],
    "SloBody": [{"service": "a"}, {"errors": "rate(a[$window])", "total": "rate(a[$window])"}],
    "SignInBody": [{"token": "a"}, {"name": "a", "password": "a"}],
    "PasswordBody": [{"invitation": "a"}, {"current_password": "a"}],
    "PreviewBody": [{"id": "a"}, {"rule": {}}],
    "ReplayBody": [{"key": "a"}, {"group": {"name": "a"}, "other_groups": []}],
    "/api/traces": [{"service": "a"}],
    "LinkTemplate": [{"attribute": "a"}],
    "SilenceMatcher": [{"isRegex": True}],
    "UserChange": [{"roles": ["viewer"]}],
    "DeletionRequest": [{"service": "a"}, {"traces": []}, {"where": ""}, {"tenant": ""}],
    **{title: [{"alert": "a"}, {"record": "a"}] for title in ("Rule", "RuleBody")},
}


def complete(title, members):
    combinations = COMBINATIONS.get(title, [{}])
    matching = (combination for combination in combinations if combination.keys() & members.keys())
    members = next(matching, combinations[0]) | members
    if title == "SimpleRuleBody" and "query" in members:
        members["measure"] = "promql"
    return members


def list_operations(document):
    for path, methods in document["paths"].items():
        values = VALUES | next((values for part, values in VALUES_BY_PATH.items() if part in path), {})
        for method in methods:
            yield Operation(document, method, path, values, complete)


def parser_of(text_input):
    """Return a value that is equal for inputs that the same code reads."""
    if text_input.name not in COMMON_NAMES:
        return text_input.declaration
    return text_input.name, *re.findall("/(tempo|loki|prometheus|logs|metrics|dashboards)", text_input.operation)[:1]


def list_cases(operations):
    """Yield each input with a shape. To save time, inputs with the same parser share the shapes among them."""
    groups = defaultdict(list)
    for operation in operations:
        for text_input in operation.text_inputs():
            groups[parser_of(text_input)].append(text_input)
    for inputs in groups.values():
        shapes = SHAPES + MORE_SHAPES.get(inputs[0].name, [])
        yield from islice(zip(cycle(inputs), cycle(shapes)), max(len(inputs), len(shapes)))


def expand(shape, length):
    """Return a text of at most this length."""
    parts = re.split("[«»]", shape)
    count = (length - len("".join(parts[::2]))) // len("".join(parts[1::2]))
    parts[1::2] = [part * count for part in parts[1::2]]
    return "".join(parts)


def grows_too_fast(measure, shape, length):
    """Return whether each attempt shows it. A single one can include a background job or a first import."""
    for attempt in range(ATTEMPTS):
        size = length * (100 - attempt) // 100  # a new text, which no cache has
        work = measure(expand(shape, size))
        if work < NEGLIGIBLE_SECONDS or work < MAX_GROWTH * measure(expand(shape, size // 10)):
            return False
    return True


class Client:
    """Sends texts to a server. limits: the lengths that its error messages have named, by input."""

    def __init__(self, server):
        self._address = server.addresses["http"]
        self._clock = ~server.process.pid << 3 | 2  # the result of clock_getcpuclockid(3), which Python lacks
        token = invoke_command("tokens", "add", "test", "--role=admin", f"--data-dir={server.data_dir}")
        self._headers = {"Authorization": f"Bearer {token.stdout.strip()}"}
        self.limits = {}
        self.crashes = set()

    def send(self, text_input, text):
        method = text_input.operation.split()[0]
        with closing(http.client.HTTPConnection(self._address, timeout=MAX_SECONDS)) as connection:
            connection.request(method, *text_input.fill(text), self._headers | {"Content-Type": text_input.media_type})
            with connection.getresponse() as response:
                is_endless = response.headers.get_content_type() == "text/event-stream"
                return response.status, b"" if is_endless else response.read()

    def measure(self, text_input, text):
        start = time.clock_gettime(self._clock)
        status, body = self.send(text_input, text)
        work = time.clock_gettime(self._clock) - start
        if status == 500:
            self.crashes.add(f"{text_input.operation}: {text_input.name} = {text[:20]!r}")
        if limit := re.search(rb"(?:at most|more than|longer than) (\d+,?\d{3})\b", body):
            self.limits[text_input] = int(limit[1].replace(b",", b""))
        return work

    def finds_fast_growth(self, text_input, shape):
        measure = partial(self.measure, text_input)
        if grows_too_fast(measure, shape, LENGTH):
            return True
        # A text beyond a limit does not reach the parser.
        limit = self.limits.get(text_input) or text_input.max_length or LENGTH
        return 1000 <= limit < LENGTH and grows_too_fast(measure, shape, limit)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("work") / "data"
    # The requests create checks and receivers, which the server must not call.
    flags = ("--no-local-agent", "--receiver-targets=nothing.invalid", "--no-self-tracing", "--no-self-metrics")
    with running_server("up", directory, *flags, module="tests.support.without_queries") as server:
        # Some parameters are only parsed if their metric exists.
        server.export(metrics_request({"a": [gauge("a", number(1, {"a": "1"}, at=time.time_ns()))]}))
        eventually(lambda: server.get("/api/v1/metrics/promql?metric=a")[0] != 404)
        yield server


@pytest.fixture(scope="module")
def client(server):
    return Client(server)


@pytest.fixture(scope="module")
def operations(server):
    return [
        operation for operation in list_operations(server.get_json("/openapi.json")) if any(operation.text_inputs())
    ]


@pytest.mark.enumerates
def test_requests_are_valid_without_a_long_text(client, operations):
    """Otherwise, another error could keep a text from its parser. Add what is missing to VALUES or COMBINATIONS."""
    requests = [operation.plain_request() for operation in operations]
    refused = {plain.operation for plain in requests if client.send(plain, "")[0] in (400, 401)}
    assert refused == {
        *(f"POST /api/v1/{path}" for path in ("sign-in", "invitation", "password")),  # wrong credentials
        *("PUT /api/v1/receivers/{name}", "POST /api/v1/receivers/{name}/test"),  # forbidden targets
        *("POST /api/v1/trace-file", "POST /mcp"),  # the document does not describe their bodies
    }


@pytest.mark.parametrize("part", range(PARTS))
def test_work_grows_at_most_linearly_with_each_text(client, operations, part):
    cases = list(list_cases(operations))[part::PARTS]
    assert len(cases) > 300
    client.crashes.clear()
    failures = [(item.operation, item.name, shape) for item, shape in cases if client.finds_fast_growth(item, shape)]
    assert (failures, client.crashes) == ([], set())


@pytest.mark.parametrize(("closing_quote", "is_quadratic"), [('"', True), ('"?', False)])
def test_quadratic_work_within_a_regular_expression_is_found(closing_quote, is_quadratic):
    def measure(text):
        start = time.thread_time()
        re.findall(rf'(?:"(?:[^"\\]|\\.)*{closing_quote}|[^,])+', text)
        return time.thread_time() - start

    assert any(grows_too_fast(measure, shape, LENGTH // 2) for shape in SHAPES) == is_quadratic

import re
from pathlib import Path

import pytest
from spanhouse_agent.checks.check import Check as AgentCheck
from spanhouse_monitors.checks.checks_file import ChecksFile, Peers
from spanhouse_monitors.checks.definition import Definition, Expectations

from tests.monitors.checks.definitions import define, error_of, parse

DOCS = Path(__file__).parents[3] / "docs"
GUIDES = (DOCS / "guides/checks.md").read_text("utf-8") + (DOCS / "guides/hosts.md").read_text("utf-8")
REFERENCE = (DOCS / "reference/checks.md").read_text("utf-8").partition("## How checks run")[0]


def test_examples_of_the_guide_are_valid_and_agents_understand_all_their_fields():
    files = [parse(text) for text in re.findall(r"```yaml\n(.*?)```", GUIDES + REFERENCE, re.DOTALL)]
    checks = [check for file in files for part in file.sections.values() for check in part.define_checks().values()]
    assert {check.type for check in checks} == {"http", "tcp", "tls", "dns", "grpc", "ping", "kafka_consumer"}
    for check in checks:
        parsed = AgentCheck.parse(check.for_agent())
        # A check with conditions for the body is sent with another type, so that old agents reject it.
        document = {**check.for_agent(), "type": check.type}
        assert all(getattr(parsed, key) == value for key, value in document.items() if key not in ("expect", "steps"))
        assert [step.name for step in parsed.steps] == [step.name for step in check.definition.steps]
        assert all(getattr(parsed.expect, key) == value for key, value in document["expect"].items() if value)


@pytest.mark.parametrize("model", [Definition, Expectations, Peers, ChecksFile])
def test_every_key_is_documented(model):
    assert [key for key in model.model_fields if f"`{key}`" not in REFERENCE] == []


@pytest.mark.parametrize(
    ("keys", "check_type", "target", "tls"),
    [
        ("http: 'HTTPS://Shop.example:8443/a?b=c'", "http", "HTTPS://Shop.example:8443/a?b=c", False),
        ("http: 'http://[::1]/'", "http", "http://[::1]/", False),
        ("http: 'https://bücher.example/ü'", "http", "https://bücher.example/ü", False),
        ("tcp: 'db_1.example.:5432'", "tcp", "db_1.example.:5432", False),
        ("tcp: '[2001:DB8::0:1]:25', tls: yes", "tcp", "[2001:db8::1]:25", True),
        ("tls: 'ldap.example:636'", "tls", "ldap.example:636", True),
        ("tls: shop.example", "tls", "shop.example:443", True),
        ("tls: '[::1]'", "tls", "[::1]:443", True),
        ("ping: '::1'", "ping", "::1", False),
        ("ping: '[fe80::1%eth0]'", "ping", "fe80::1%eth0", False),
        ("kafka_producer: kafka/orders, tls: false", "kafka_producer", "kafka:9092/orders", False),
        ("kafka_consumer: '[::1]:9093/a.b', group: 7, tls: true", "kafka_consumer", "[::1]:9093/a.b", True),
    ],
)
def test_targets_are_accepted_as_people_write_them(keys, check_type, target, tls):
    document = define(keys).for_agent()
    assert (document["type"], document["target"], document["tls"]) == (check_type, target, tls)


@pytest.mark.parametrize(
    ("keys", "ranges", "follows_redirects"),
    [
        ("", [[200, 299]], True),
        ("follow_redirects: false", [[200, 399]], False),
        ("expect: {status: 200}", [[200, 200]], True),
        ("expect: {status: 2XX}", [[200, 299]], True),
        ("expect: {status: [200-204, 401]}", [[200, 204], [401, 401]], True),
        ("expect: {status: '200, 4xx'}", [[200, 200], [400, 499]], True),
        ("expect: {status: [301, 308]}", [[301, 301], [308, 308]], False),
    ],
)
def test_statuses_become_ranges(keys, ranges, follows_redirects):
    document = define(f"http: 'http://shop', {keys}").for_agent()
    assert (document["expect"]["status"], document["follow_redirects"]) == (ranges, follows_redirects)


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("http: shop.example/health", ".http: a URL must begin with http:// or https://"),
        ("http: 'https://u:hunter2@/x'", ".http: the host is neither"),
        ("http: 'https://u:hunter2@shop:99999'", ".http: the port must be"),
        ("http: 'http://::1/'", ".http: write an IPv6 address in brackets"),
        ("http: 'http://shop/a b'", ".http: a URL cannot contain spaces"),
        ("tcp: db", ".tcp: the port is missing"),
        ("tcp: 'tcp://u:hunter2@db:1'", ".tcp: expected HOST:PORT, without scheme"),
        ("tls: 'https://shop'", ".tls: expected HOST:PORT, without scheme"),
        ("ping: 'gw:80'", ".ping: expected a host name or an IP address"),
        ("ping: 10.0.0.256", ".ping: expected a host name or an IP address"),
        ("kafka_producer: 'kafka:9092'", ".kafka_producer: expected HOST:PORT/TOPIC"),
        ("kafka_producer: 'a:1,b:1/t'", ".kafka_producer: expected one HOST:PORT"),
        ("kafka_consumer: kafka/t", ".group: name the consumer group"),
        ("tls: true", ": a check needs exactly one target"),
        ("ping: a, tcp: 'a:1'", ": a check needs exactly one target"),
        ("url: 'http://shop'", ".url: this key is unknown"),
        ("ping: a, expect: {status: 200}", ".expect.status: this key is for checks of the type http, not ping"),
        ("http: 'http://a', tls: true", ".tls: this key is for checks of the type tcp"),
        ("http: 'http://a', expect: {status: 299-200}", ".expect.status[0]: '299-200' is not a status"),
        ("http: 'http://a', method: head, expect: {body: ok}", ".expect.body: the response to HEAD has no body"),
        ("http: 'http://a', headers: {a: \"hunter2\\r\\nb: c\"}", ".headers.a: a header cannot contain line breaks"),
        ("http: 'http://a', headers: {a: '${TOKEN}'}", ".headers.a: the only supported reference is"),
        ("http: 'http://a', headers: {a: '${file:token}'}", ".headers.a: the path must be absolute"),
        ("http: 'http://a', body: '${file:/token}'", ".body: this key cannot refer to files"),
        ("tcp: 'a:1', expect: {certificate: 7d}", ".expect.certificate: this key has no effect without `tls: true`"),
        ("ping: a, interval: 30", ".interval: '30' is not a duration such as 30s"),
        ("ping: a, interval: 10ms", ".interval: it must be from 1s to 1d"),
        ("ping: a, down_when: 0", ".down_when: expected majority, any, all or a number"),
        ("ping: a, down_when: 3, locations: [a, b]", ".down_when: the check has fewer than 3 locations"),
        ("ping: a, labels: {alertname: x}", ".labels.alertname: Spanhouse sets this label"),
        ("ping: a, labels: {check_name: x}", ".labels.check_name: Spanhouse sets this label"),
    ],
)
def test_errors_name_line_key_and_cause_but_no_secret(keys, message):
    error = error_of(f"checks:\n  fine: {{ping: a}}\n  shop: {{{keys}}}")
    assert error.startswith(f"checks.yaml:3: checks.shop{message}")
    assert "hunter2" not in error


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("checks:\n  - name: shop", "checks.yaml:1: checks: write each check under its name"),
        ("checks:\n  shop: https://shop", "checks.yaml:2: checks.shop: expected a mapping of keys to values"),
        ("checks:\n  a: {ping: a}\n  a: {ping: b}", "checks.yaml:3: a key is repeated"),
        ("checks:\n  a/b: {ping: a}", "checks.yaml:2: checks.a/b: a name has"),
        ("checks:\n  a:\n    ping: a\n    timeout: 0", "checks.yaml:4: checks.a.timeout: it must be from 1ms"),
        ("defaults: {down_when: 2}\nchecks:\n  a: {ping: a, locations: x}", "checks.yaml:3: checks.a.down_when"),
        ("check: {}", "checks.yaml:1: check: this key is unknown; did you mean checks?"),
        ("peers: {watcher: 1}", "checks.yaml:1: peers.watcher: this key is unknown; did you mean watchers?"),
        ("checks: {a: {https: 'https://a'}}", "checks.yaml:1: checks.a.https: this key is unknown; did you mean http?"),
        ("defaults: {status: 200}", "checks.yaml:1: defaults.status: this key is unknown; write it under `expect`"),
        ("\npeers: {by: tcp}", "checks.yaml:2: peers.by: expected ping or tcp:PORT"),
        ("tenants:\n  default: {}", "checks.yaml:2: tenants.default: write the checks of this tenant at the top"),
    ],
)
def test_errors_in_the_structure_are_explained(text, message):
    assert error_of(text).startswith(message)


def test_check_inherits_the_defaults_of_its_type():
    defaults = (
        "interval: 1m, locations: [a, b], down_when: 2, labels: {team: x, tier: web}, verify: false,"
        "headers: {Accept: a, X-Key: k}, expect: {status: 204, within: 1s, certificate: 1d}"
    )
    check = define("http: 'https://a', labels: {team: y}, headers: {accept: b}, expect: {within: 2s}", defaults)
    assert (check.interval, check.locations, check.down_when, check.certificate) == (60_000, ("a", "b"), 2, 86_400_000)
    assert check.labels == {"team": "y", "tier": "web"}
    document = check.for_agent()
    assert (document["headers"], document["verify"]) == ({"X-Key": "k", "accept": "b"}, False)
    assert (document["expect"]["status"], document["expect"]["within_ms"]) == ([[204, 204]], 2000)
    ping = define("ping: a, locations: [], down_when: any", defaults)
    assert (ping.locations, ping.down_when, ping.for_agent()["headers"]) == ((), "any", {})


def test_only_an_inherited_timeout_is_limited_to_the_interval():
    timeouts = [define(f"ping: a, interval: 2s, {keys}", "timeout: 5s").timeout for keys in ("", "timeout: 3s")]
    assert timeouts == [2000, 3000]


def test_request_with_a_body_is_a_post():
    methods = [define(f"http: 'http://a', {keys}").for_agent()["method"] for keys in ("", "body: x", "method: put")]
    assert methods == ["GET", "POST", "PUT"]


def test_runs_are_spread_over_the_interval():
    checks = parse("checks:\n" + "".join(f"  c{number}: {{ping: a}}\n" for number in range(100))).define_checks()
    assert {check.offset // 3000 for check in checks.values()} == set(range(10))


def test_tenants_do_not_inherit_from_the_top_level():
    file = parse("defaults: {headers: {a: b}}\npeers: {}\ntenants: {blog: {checks: {a: {http: 'http://a'}}}}")
    blog = file.sections["blog"]
    assert (blog.define_checks()["a"].for_agent()["headers"], blog.peers, file.peers.watchers) == ({}, None, 3)

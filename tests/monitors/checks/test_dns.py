"""DNS checks, from the checks file to the result of an agent."""

import socket

import dns.rcode
import pytest
from spanhouse_agent.checks import dns_records

from tests.agent.checks.servers import cause, require_address
from tests.monitors.checks.definitions import error_of, error_type, run
from tests.support.dns_server import dns_server

RECORDS = {
    ("shop.example", "A"): ["192.0.2.1", "192.0.2.2"],
    ("shop.example", "AAAA"): ["2001:db8::1"],
    ("shop.example", "MX"): ["10 Mail.Example."],
    ("shop.example", "TXT"): ['"v=spf1 " "-all"', '"a; b"'],
    ("shop.example", "CAA"): ['0 issue "ca.example"'],
    ("shop.example", "NS"): ["ns1.example."],
    ("shop.example", "SOA"): ["ns1.example. admin.example. 1 2 3 4 5"],
    ("www.shop.example", "CNAME"): ["shop.example."],
    ("_sip._tcp.example", "SRV"): ["0 5 5060 sip.example."],
    ("1.2.0.192.in-addr.arpa", "PTR"): ["shop.example."],
    ("xn--strae-oqa.example", "A"): ["192.0.2.3"],
    ("*.shop.example", "A"): ["192.0.2.4"],
    ("1.0/25.2.0.192.in-addr.arpa", "PTR"): ["shop.example."],
    (".", "NS"): ["a.root.example."],
    ("large.example", "TXT"): [f'"{number:0200}"' for number in range(20)],
}


@pytest.fixture
def server():
    with dns_server(RECORDS) as server:
        yield server


@pytest.mark.parametrize(
    ("name", "record", "met", "unmet"),
    [
        ("shop.example", None, ["192.0.2.2", "192.0.2.1"], "192.0.2.1"),
        ("WWW.shop.example.", "a", ["192.0.2.1", "192.0.2.2"], ["192.0.2.1", "192.0.2.2", "192.0.2.3"]),
        ("www.shop.example", "CNAME", "Shop.example", "other.example"),
        ("shop.example", "AAAA", "2001:DB8:0::1", "2001:db8::2"),
        ("shop.example", "MX", "10 mail.example", "20 mail.example"),
        ("shop.example", "TXT", ["v=spf1 -all", '"a; b"'], ["V=spf1 -all", "a; b"]),
        ("shop.example", "CAA", '0 issue "ca.example"', "0 issue other.example"),
        ("shop.example", "NS", "ns1.example.", "ns2.example"),
        ("shop.example", "SOA", "ns1.example admin.example 1 2 3 4 5", "ns1.example admin.example 2 2 3 4 5"),
        ("_sip._tcp.example", "SRV", "0 5 5060 sip.example", "0 5 5061 sip.example"),
        ("192.0.2.1", None, "shop.example", "www.shop.example"),
        ("straße.example", None, "192.0.2.3", "192.0.2.1"),
        ("*.shop.example", None, "192.0.2.4", "192.0.2.1"),
        ("1.0/25.2.0.192.in-addr.arpa", "PTR", "shop.example", "www.shop.example"),
        (".", "NS", "a.root.example", "b.root.example"),
    ],
)
def test_records_must_be_the_expected_ones(server, name, record, met, unmet):
    keys = {"dns": name, "record": record, "name_server": server.address}
    assert [error_type(keys | {"expect": {"records": records}}) for records in (met, unmet)] == [None, "content"]


def test_failure_names_the_records(server):
    keys = {"dns": "shop.example", "name_server": server.address}
    assert cause(run(keys | {"expect": {"records_include": "192.0.2.1"}})) is None
    assert cause(run(keys | {"expect": {"records_include": ["192.0.2.1", "192.0.2.9"]}})) == (
        "content",
        "the A records of shop.example are '192.0.2.1', '192.0.2.2', without '192.0.2.9'",
    )


def test_missing_name_missing_record_and_error_are_down(server):
    def message(name):
        result = run({"dns": name, "name_server": server.address})
        assert (result.is_down, result.failure.type) == (True, "dns")
        return result.failure.message

    assert message("gone.example") == f"gone.example does not exist, according to {server.address}"
    assert message("large.example") == f"large.example has no A record, according to {server.address}"
    server.rcode = dns.rcode.SERVFAIL
    assert message("shop.example") == f"{server.address} answers SERVFAIL for shop.example"


@pytest.mark.parametrize(
    ("target", "has_soa", "problem"),
    [
        ("gone.example.", True, "does not exist"),
        ("large.example.", True, "has no A record"),
        ("large.example.", False, "does not resolve"),
    ],
)
def test_failure_names_the_alias(server, target, has_soa, problem):
    server.records["cdn.example", "CNAME"] = [target]
    if has_soa:
        server.authority = [("example", "SOA", RECORDS["shop.example", "SOA"])]
    message = run({"dns": "cdn.example", "name_server": server.address}).failure.message
    assert message.startswith(f"cdn.example is an alias of {target}, which ")
    assert problem in message


def test_referral_answers_only_for_the_servers_of_the_delegation(server):
    server.authority = [("large.example", "NS", ["ns.example."])]
    keys = {"dns": "large.example", "name_server": server.address}
    assert error_type(keys | {"record": "NS", "expect": {"records": "ns.example"}}) is None
    assert run(keys | {"expect": {"records": []}}).failure.message.endswith("it refers to 'ns.example.'")


def test_empty_list_expects_no_record(server):
    keys = {"name_server": server.address, "expect": {"records": []}}
    assert [error_type(keys | {"dns": name}) for name in ("gone.example", "large.example")] == [None, None]
    assert run(keys | {"dns": "shop.example"}).failure.message.endswith("'192.0.2.2', expected none")
    server.rcode = dns.rcode.SERVFAIL
    assert error_type(keys | {"dns": "gone.example"}) == "dns"


@pytest.mark.parametrize(
    ("stored", "expected"),
    [(f'"{"a" * 255}" "ü"', f'"{"a" * 255}\\195\\188"'), (r'"\"a"', '"a')],
    ids=["long", "one quote"],
)
def test_any_text_can_be_expected(server, stored, expected):
    server.records["key.example", "TXT"] = [stored]
    keys = {"dns": "key.example", "record": "TXT", "name_server": server.address}
    assert error_type(keys | {"expect": {"records": expected}}) is None


def test_empty_list_does_not_contradict_included_records(server):
    expect = {"records": [], "records_include": ["192.0.2.2"]}
    assert error_type({"dns": "shop.example", "name_server": server.address, "expect": expect}) is None


@pytest.mark.parametrize(("record", "expected"), [("MX", "65536 b.example"), ("NS", "b..example")])
def test_check_with_an_impossible_record_loads_and_its_run_is_invalid(server, record, expected):
    keys = {"dns": "shop.example", "record": record, "name_server": server.address}
    assert error_type(keys | {"expect": {"records": expected}}) == "invalid"


def test_query_is_repeated_without_edns(server):
    server.has_edns = False
    assert error_type({"dns": "shop.example", "name_server": server.address}) is None


@pytest.mark.parametrize("code", ["SERVFAIL", "REFUSED"])
def test_next_server_of_the_host_is_asked_after_an_error(server, tmp_path, monkeypatch, code):
    require_address("127.0.0.2")
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\nnameserver 127.0.0.2\n")
    monkeypatch.setattr(dns_records, "_RESOLV_CONF", str(tmp_path / "resolv.conf"))
    monkeypatch.setattr(dns_records, "_PORT", server.port)
    server.rcode = dns.rcode.from_text(code)
    with dns_server(RECORDS, "127.0.0.2", server.port) as second:
        assert error_type({"dns": "shop.example"}) is None
        second.rcode = server.rcode
        assert error_type({"dns": "shop.example"}) == "dns"
    assert cause(run({"dns": "shop.example"})) == ("dns", f"{server.address} answers {code} for shop.example")


def test_large_answer_comes_over_tcp(server):
    expect = {"records": [f"{number:0200}" for number in range(20)]}
    assert (
        error_type({"dns": "large.example", "record": "TXT", "name_server": server.address, "expect": expect}) is None
    )
    assert "tcp" in server.transports


def test_lost_query_is_repeated(server, monkeypatch):
    monkeypatch.setattr(dns_records, "_RESEND_SECONDS", 0.01)
    server.losses = 2
    assert error_type({"dns": "shop.example", "name_server": server.address}) is None


def test_silent_server_and_closed_port_are_down(server):
    server.losses = 1000
    assert error_type({"dns": "shop.example", "name_server": server.address, "timeout": "30ms"}) == "timeout"
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind(("127.0.0.1", 0))
        sock.connect(("127.0.0.1", server.port))  # It now refuses all other senders.
        assert error_type({"dns": "shop.example", "name_server": f"127.0.0.1:{sock.getsockname()[1]}"}) == "refused"


def test_name_server_must_be_an_allowed_target(server, tmp_path, monkeypatch):
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    monkeypatch.setattr(dns_records, "_RESOLV_CONF", str(tmp_path / "resolv.conf"))
    monkeypatch.setattr(dns_records, "_PORT", server.port)
    checks = [{"dns": "shop.example"}, {"dns": "shop.example", "name_server": server.address}]

    assert [error_type(keys, targets=["*.example", "10.0.0.0/8"]) for keys in checks] == ["not_allowed"] * 2
    assert server.transports == []
    assert [error_type(keys, targets=["127.0.0.1"]) for keys in checks] == [None, None]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("dns: a.example, record: ANY", ".record: Input should be 'A'"),
        ("dns: a.example, expect: {records: b.example}", ".records[0]: expected one record of the type A"),
        ("dns: a.example, record: MX, expect: {records: b.example}", "such as `10 mail.example`"),
        ("dns: a.example/path", "without scheme, port or path"),
        ("dns: '*.192.0.2.1:53'", "without scheme, port or path"),
        ("dns: 192.0.2.1, record: A", "an address has only PTR records"),
        ("dns: a.example, proxy: 'http://a:1'", ".proxy: this key is for checks of the type http"),
    ],
)
def test_invalid_check_is_rejected(keys, message):
    assert message in error_of(f"checks: {{shop: {{{keys}}}}}")

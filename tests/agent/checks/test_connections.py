import asyncio
import os
import socket
import subprocess
import sys
import threading
from datetime import UTC, datetime
from ipaddress import ip_address

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding
from spanhouse_agent.checks.connection import open_first
from spanhouse_agent.checks.probe import _import_probe, probe
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets

from tests.agent.checks.servers import attempt, cause, closed_port, fake_dns, new_attempt, replying, serving

PAST, FUTURE = datetime(2020, 1, 1, tzinfo=UTC), datetime(2200, 1, 1, tzinfo=UTC)
GREETING = replying(b"22", b"0 ready\r\n", reads_first=False, stays=True)


@pytest.fixture(scope="module")
def authority():
    return trustme.CA()


@pytest.fixture
def ca_file(authority, tmp_path):
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    return str(tmp_path / "ca.pem")


@pytest.mark.parametrize(
    ("handler", "keys", "error"),
    [
        (replying(), {}, None),
        (GREETING, {"expect": {"reads": "220 "}}, None),
        (GREETING, {"expect": {"reads": "221"}}, "content"),
        (replying(b"+PONG\r\n"), {"writes": "PING\r\n", "expect": {"reads": "+PONG"}}, None),
        (replying(b"+PO"), {"writes": "PING\r\n", "expect": {"reads": "+PONG"}}, "closed"),
        (GREETING, {"tls": True, "verify": False}, "tls"),
    ],
)
def test_tcp_dialogue(handler, keys, error):
    with serving(handler) as port:
        result = attempt("tcp", f"127.0.0.1:{port}", **keys)
    assert (result.failure and result.failure.type) == error


def test_refused_connection_is_down():
    with closed_port() as port:
        result = attempt("tcp", f"127.0.0.1:{port}")
    assert cause(result) == ("refused", f"127.0.0.1:{port} refused the connection")
    assert (result.is_down, result.phase) == (True, "connect")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "expiry", "is_trusted", "problem"),
    [
        ("127.0.0.1", FUTURE, True, None),
        ("127.0.0.1", PAST, True, "certificate has expired"),
        ("other.example", FUTURE, True, "mismatch"),
        ("127.0.0.1", FUTURE, False, "unable to get local issuer certificate"),
    ],
)
def test_expiry_is_reported_for_any_certificate(authority, ca_file, name, expiry, is_trusted, problem):
    certificate = (authority if is_trusted else trustme.CA()).issue_cert(name, not_after=expiry)
    with serving(GREETING, certificate=certificate) as port:
        verified = attempt("tls", f"127.0.0.1:{port}", ca_file=ca_file)
        unverified = attempt("tcp", f"127.0.0.1:{port}", tls=True, verify=False, expect={"reads": "220 "})
    assert verified.certificate_expiry == unverified.certificate_expiry == expiry.timestamp()
    assert unverified.failure is None
    if problem:
        assert (verified.failure.type, verified.phase) == ("certificate", "tls")
        assert problem in verified.failure.message
    else:
        assert verified.failure is None


def test_expiry_is_the_earliest_of_the_chain(authority, ca_file):
    intermediate = authority.create_child_ca()
    certificate = intermediate.issue_cert("shop.example", not_after=datetime(4000, 1, 1, tzinfo=UTC))
    with serving(replying(b"HTTP/1.1 200 OK\r\n\r\nok"), certificate=certificate) as port:
        url, headers = f"https://127.0.0.1:{port}", {"Host": "shop.example"}
        result = attempt("http", url, headers=headers, ca_file=ca_file, expect={"body": "ok"})
    assert cause(result) is None
    assert result.certificate_expiry == intermediate._certificate.not_valid_after_utc.timestamp()
    assert list(result.phases) == ["resolve", "connect", "tls", "processing", "transfer"]


def test_expired_cross_signature_of_a_trusted_authority_does_not_count(authority, ca_file):
    root, former = authority._certificate, trustme.CA()
    cross_signed = x509.CertificateBuilder(
        former._certificate.subject,
        root.subject,
        root.public_key(),
        1,
        PAST.replace(year=2019),
        PAST,
        [*root.extensions],
    ).sign(former._private_key, SHA256())
    certificate = authority.issue_cert("127.0.0.1", not_after=FUTURE)
    certificate.private_key_and_cert_chain_pem._data += cross_signed.public_bytes(Encoding.PEM)
    with serving(GREETING, certificate=certificate) as port:
        for verify in (True, False):
            result = attempt("tls", f"127.0.0.1:{port}", ca_file=ca_file, verify=verify)
            assert (cause(result), result.certificate_expiry) == (None, FUTURE.timestamp())


def test_server_without_secure_renegotiation_is_accepted_only_without_verification(ca_file):
    # A ServerHello of TLS 1.2 without extensions. The alert after it shows whether the client has read on.
    hello = bytes.fromhex("160303002a 02000026 0303") + bytes(32) + bytes.fromhex("00 c02b 00")
    with serving(replying(hello + bytes.fromhex("1503030002 0231"))) as port:
        assert "legacy renegotiation" in attempt("tls", f"127.0.0.1:{port}", ca_file=ca_file).failure.message
        assert "access denied" in attempt("tls", f"127.0.0.1:{port}", verify=False).failure.message


def test_authorities_are_loaded_again_when_their_file_changes(authority, tmp_path):
    path = tmp_path / "ca.pem"
    with serving(GREETING, certificate=authority.issue_cert("127.0.0.1")) as port:
        errors = [attempt("tls", f"127.0.0.1:{port}", ca_file=str(path)).failure]
        for version, content in enumerate([b"text", trustme.CA().cert_pem.bytes(), authority.cert_pem.bytes()]):
            path.write_bytes(content)
            os.utime(path, (version, version))
            errors.append(attempt("tls", f"127.0.0.1:{port}", ca_file=str(path)).failure)
    assert [error and error.type for error in errors] == ["file", "file", "certificate", None]


def test_unknown_name_is_down(monkeypatch):
    fake_dns(monkeypatch, {})
    result = attempt("tcp", "shop.example:1")
    assert cause(result) == ("dns", "cannot resolve shop.example: name or service not known")
    assert result.is_down


def test_targets_apply_to_resolved_addresses(monkeypatch):
    fake_dns(monkeypatch, {"shop.example": ["127.0.0.1"]})
    with serving(GREETING) as port:
        assert cause(attempt("tcp", f"shop.example:{port}", targets=["127.0.0.0/30"])) is None
        message = attempt("tcp", f"shop.example:{port}", targets=["127.0.0.2"]).failure.message
    assert message == "127.0.0.1, the address of shop.example, is not in the agent's `targets`"


@pytest.mark.slow
def test_slow_names_do_not_delay_other_checks(monkeypatch):
    may_answer, lookups = threading.Event(), []

    def hang():
        lookups.append(may_answer.wait())
        return ["127.0.0.1"]

    async def run(port):
        resolver = Resolver(Targets([]))
        slow = [new_attempt("tcp", f"slow{n // 2}:{port}", resolver=resolver, timeout_ms=1) for n in range(100)]
        await asyncio.gather(*map(probe, slow))
        await probe(fast := new_attempt("tcp", f"fast:{port}", resolver=resolver))
        return slow, fast, [thread for thread in threading.enumerate() if thread.name == "resolver"]

    fake_dns(monkeypatch, {"fast": ["127.0.0.1"]} | {f"slow{n}": hang for n in range(50)})
    with serving(GREETING) as port:
        try:
            slow, fast, threads = asyncio.run(run(port))
        finally:
            may_answer.set()
    for thread in threads:
        thread.join()
    assert cause(fast) is None
    assert cause(slow[0]) == ("timeout", f"no answer from DNS for slow0:{port} within 0.001 s")
    assert len(lookups) == 50


@pytest.mark.slow
def test_next_address_is_tried_while_the_first_is_silent():
    async def open_socket(address):
        if address.version == 6:
            await asyncio.Event().wait()
        return socket.socket()

    with asyncio.run(open_first([ip_address("::1"), ip_address("127.0.0.1")], open_socket)) as sock:
        assert sock.family == socket.AF_INET


@pytest.mark.slow
def test_lack_of_file_descriptors_is_unknown(pytestconfig):
    program = """
import asyncio, resource, types
from tests.agent.checks.servers import closed_port, fake_dns, new_attempt, probe

async def main(port):
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, 0))
    for host in ("127.0.0.1", "shop.example"):
        await probe(result := new_attempt("tcp", f"{host}:{port}"))
        print(result.failure.type)

fake_dns(types.SimpleNamespace(setattr=setattr), {})
with closed_port() as port:
    asyncio.run(main(port))
"""
    output = subprocess.check_output([sys.executable, "-c", program], cwd=pytestconfig.rootpath, text=True)
    assert output.split() == ["resources"] * 2


def test_unknown_type_missing_extra_and_invalid_target_are_unknown(monkeypatch):
    monkeypatch.setitem(sys.modules, "aiokafka.errors", None)
    monkeypatch.delitem(sys.modules, "spanhouse_agent.checks.kafka", raising=False)
    _import_probe.cache_clear()
    with closed_port() as port:
        results = [attempt(kind, f"127.0.0.1:{port}/topic") for kind in ("gopher", "kafka_producer", "http")]
    assert [result.failure.type for result in results] == ["unsupported", "unsupported", "invalid"]
    assert "pip install 'aiokafka" in results[1].failure.message


@pytest.mark.slow
def test_kafka_check_of_another_protocol_is_down():
    with serving(GREETING) as port:
        assert attempt("kafka_producer", f"127.0.0.1:{port}/topic").failure.type == "protocol"

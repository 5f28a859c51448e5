"""Members that talk over HTTP. Their clock stands still unless a test moves it."""

import asyncio
import gzip
import socket
from contextlib import AsyncExitStack

import pytest
import trustme
from prometheus_client import CollectorRegistry
from spanhouse_alerting.standby.member import Entry
from spanhouse_monitors.primary import connection, group
from spanhouse_monitors.primary.connection import MAX_BODY_BYTES, PATH, Connection, MemberError
from spanhouse_monitors.primary.epoch_file import EpochFile
from spanhouse_monitors.primary.group import Group
from spanhouse_monitors.primary.http_api import HandoverBody, HandoverParameters, PrimaryApi
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import Problem
from spanhouse_server.http.server import HttpServers
from spanhouse_server.tls import Tls
from starlette.routing import Route, Router

from tests.alerting.delivery.recipients import http_recipient, trickling_server
from tests.support.polling import MAX_SECONDS
from tests.support.ports import free_port

pytestmark = pytest.mark.anyio

KEY = "0123456789abcdef"


class Network:
    def __init__(self, path, stack):
        self.path, self.stack, self.now, self.tasks = path, stack, 0.0, {}
        self.listeners = {name: stack.enter_context(socket.create_server(("127.0.0.1", 0))) for name in "abcde"}
        self.servers = HttpServers()
        stack.push_async_callback(self.servers.stop)

    def url(self, name, scheme="http"):
        return f"{scheme}://127.0.0.1:{self.listeners[name].getsockname()[1]}"

    async def start(self, name, names="abc", *, at=None, key=KEY, tls=None, **options):
        members = {other: self.url(other, "https" if tls else "http") for other in names}
        (self.path / name).mkdir(exist_ok=True)
        options |= {"tls": tls.client_context} if tls else {}
        member = Group(name, members, key, self.path / name, CollectorRegistry(), uptime=lambda: self.now, **options)
        context = tls.http_context(require_certificate=True) if tls else None
        await self.servers.start(Router(self.routes(member)), self.listeners[at or name], context)
        return member

    def routes(self, member):
        return [Route(PATH, member.respond, methods=["POST"])]

    def run(self, *members):
        for member in members:
            self.tasks[member] = asyncio.create_task(member.run())
            self.stack.push_async_callback(self.stop, member)

    async def stop(self, member):
        self.tasks[member].cancel()
        await asyncio.wait([self.tasks[member]])
        for link in member._links.values():
            await link.connection.close()

    async def elect(self, **options):
        """Start a, b and the witness c, and wait until all know that a is the primary."""
        members = [await self.start(name, is_witness=name == "c", **options) for name in "abc"]
        self.run(*members)
        await self.advance(10, members)
        self.now += 5.5
        await until(lambda: all(member.primary() == "a" for member in members))
        return members

    async def advance(self, seconds, members):
        """Move the clock, and wait until the members have asked each other since."""
        self.now += seconds
        replies = [member.election.replies for member in members]
        await until(lambda: all(sum(at == self.now for at, _ in own.values()) == len(members) - 1 for own in replies))


async def until(condition):
    while not condition():
        await asyncio.sleep(0.01)


async def describe(member):
    return await PrimaryApi(member).get_primary(None, Parameters())


async def hand_over(member, name):
    return await PrimaryApi(member).hand_over(None, HandoverParameters(body=HandoverBody(to=name)))


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
async def network(tmp_path, monkeypatch):
    monkeypatch.setattr(connection, "_TIMEOUT_SECONDS", MAX_SECONDS)
    monkeypatch.setattr(group, "_TICK_SECONDS", 0.01)
    async with AsyncExitStack() as stack:
        yield Network(tmp_path, stack)


def write_tls(path, authority, client_authority):
    path.mkdir()
    certificate = authority.issue_cert("127.0.0.1")
    certificate.cert_chain_pems[0].write_to_path(path / "cert")
    certificate.private_key_pem.write_to_path(path / "key")
    client_authority.cert_pem.write_to_path(path / "ca")
    return Tls(path / "cert", path / "key", path / "ca")


async def test_members_elect_with_client_certificates_and_continue_from_the_stored_epoch(network, tmp_path):
    authority = trustme.CA()
    for name, content in (("b", "41\n"), ("c", "damaged")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "epoch").write_text(content)
    members = await network.elect(tls=write_tls(tmp_path / "tls", authority, authority))
    assert [member.epoch() for member in members] == [42, None, None]
    await until(lambda: [file.read_text() for file in tmp_path.glob("*/epoch")] == ["42\n"] * 3)
    answer = await describe(members[1])
    assert (answer.state, answer.member, answer.primary, answer.epoch) == ("standby", "b", "a", 42)
    assert [member.role for member in answer.members] == ["primary", "standby", "witness"]
    network.now += 14
    assert members[0].epoch() is None


async def test_election_does_not_wait_for_the_disk(network, monkeypatch):
    monkeypatch.setattr(EpochFile, "save", lambda *_: asyncio.Event().wait())
    assert [member.epoch() for member in await network.elect()] == [1, None, None]


async def test_member_with_a_certificate_of_another_authority_is_rejected(network, tmp_path):
    authority = trustme.CA()
    first = await network.start("a", "ab", tls=write_tls(tmp_path / "first", authority, authority))
    second = await network.start("b", "ab", tls=write_tls(tmp_path / "second", trustme.CA(), authority))
    network.run(first, second)
    await until(lambda: first.error_of("b") and second.error_of("a"))
    assert "CERTIFICATE_VERIFY_FAILED" in first.error_of("b")
    assert first.election.replies == second.election.replies == {}


@pytest.mark.slow
async def test_entries_reach_all_members(network):
    members = await network.elect()
    entries = {str(index): Entry("topic", str(index), 1, 2**60, "x" * 400_000) for index in range(3)}
    for entry in entries.values():
        members[1].share(entry)
    await until(lambda: all(member.entries("topic") == entries for member in members))


async def test_standby_can_ask_for_a_handover(network):
    first, second, _ = members = await network.elect()
    second.share(Entry("topic", "key", 1, 2**60, ""))  # so that it asks for the current status
    await until(lambda: second.election.status_of("a", network.now).is_voting)
    for name, status, detail in (("c", 409, "is a witness"), ("x", 404, "there are: a, b, c")):
        with pytest.raises(Problem, match=detail) as problem:
            await hand_over(second, name)
        assert problem.value.status == status
    await hand_over(second, "b")
    await until(lambda: first.epoch() is None)
    network.now += 6
    await until(lambda: all(member.primary() is None for member in members))
    network.now += 0.5
    await until(lambda: second.epoch() == 2)


async def test_primary_that_shuts_down_returns_its_votes(network):
    first, second, witness = await network.elect()
    await network.stop(first)
    await first.leave()
    assert (first.epoch(), second.primary(), witness.election.voter.votes_for(network.now)) == (None, None, None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "names", "key", "error", "is_reachable"),
    [
        ("b", "ab", "another key", "status 401: the key differs", False),
        ("c", "abc", KEY, "status 409: this is the member c", False),
        ("b", "abcd", KEY, "status 409: the lists differ by more than one member: a, b, c, d", False),
        ("b", "abc", KEY, "its list of members differs: a, b, c", True),
        ("b", "ba", KEY, "its list of members differs: b, a", True),
    ],
)
async def test_wrong_configuration_of_a_member_is_shown(network, name, names, key, error, is_reachable):
    await network.start(name, names, at="b", key=key)
    network.run(first := await network.start("a", "ab"))
    await until(lambda: first.error_of("b"))
    answer = await describe(first)
    assert answer.members[1].error.startswith(error)
    assert (answer.state, answer.members[1].reachable) == ("no primary", is_reachable)
    with pytest.raises(Problem, match="b does not respond, or has started less than 15 seconds ago"):
        await hand_over(first, "b")


@pytest.mark.slow
@pytest.mark.parametrize("body", [b"", b"{}", b"\xff"])
async def test_invalid_request_is_rejected(network, body):
    await network.start("a")
    client = Connection(network.url("a"), KEY, None)
    with pytest.raises(MemberError, match="status 400"):
        await client.post(body)
    await client.close()


@pytest.mark.slow
async def test_failure_of_a_request_is_named():
    async def failure(url, seconds=MAX_SECONDS):
        with pytest.raises(MemberError) as caught:
            await Connection(url, KEY, None).post(b"{}", seconds)
        return str(caught.value)

    with http_recipient() as server:
        body = gzip.compress(bytes(1 << 20)) * ((MAX_BODY_BYTES >> 20) + 1)
        server.respond = lambda request: (200, body, ("Content-Encoding", "gzip"))
        assert await failure(server.url) == "its response is too large"
    assert await failure(f"http://127.0.0.1:{free_port()}") == "Connection refused"
    with trickling_server(b"HTTP/1.1 200 OK\r\nEndless: ") as port:
        assert await failure(f"http://127.0.0.1:{port}", 0.3) == "no response within 0.3 s"


async def test_instance_without_members_is_single():
    assert (await describe(None)).state == "single"
    with pytest.raises(Problem, match="has no `members`"):
        await hand_over(None, "a")

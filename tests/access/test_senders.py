import asyncio
from base64 import b64encode

import pytest
from spanhouse_access import senders as senders_module
from spanhouse_access.senders import Senders
from spanhouse_access.tokens import Tokens, create_secret
from spanhouse_collector.admission.authentication import Authenticator
from spanhouse_collector.errors import Forbidden, RetryableError, Unauthenticated
from spanhouse_storage import StoreUnavailable

from tests.access.installation import HOUR, roles
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.anyio


class Collector:
    """The authenticator of a collector. reads: how often it has asked the store. While `gate` is clear, that hangs."""

    def __init__(self, store, process, monkeypatch):
        self.process = process
        self.senders = Senders(store, process.directory)
        self.reads, self.error, self.gate = 0, None, asyncio.Event()
        self.gate.set()
        self._authenticator = Authenticator(None, self.senders)
        revision = Tokens.revision

        async def read(tokens):
            result = await revision(tokens)
            self.reads += 1
            await self.gate.wait()
            if self.error:
                raise self.error
            return result

        monkeypatch.setattr(Tokens, "revision", read)

    async def send(self, secret, tenant=None, scheme="Bearer"):
        headers = {"authorization": f"{scheme} {secret}"} | ({"x-scope-orgid": tenant} if tenant else {})
        return await self._authenticator.admit(headers, "192.0.2.1")

    async def add_token(self, name, *texts, seconds=None):
        return await self.process.owner.add_token(name, roles(*texts), seconds)


@pytest.fixture
async def collector(shared_store, start, monkeypatch):
    monkeypatch.setattr(senders_module, "_PAUSE_SECONDS", 0.01)
    monkeypatch.setattr(senders_module, "_WAIT_SECONDS", MAX_SECONDS)
    monkeypatch.setattr(senders_module, "_POLL_SECONDS", MAX_SECONDS)
    collector = Collector(shared_store, start(), monkeypatch)
    task = asyncio.create_task(collector.senders.run())
    await collector.senders.refresh()
    yield collector
    task.cancel()
    await asyncio.wait([task])


@pytest.mark.slow
async def test_roles_and_header_determine_the_tenant(collector):
    one = await collector.add_token("one", "sender@shop", "viewer@bank")
    two = await collector.add_token("two", "sender@shop", "sender@bank")
    every = await collector.add_token("every", "sender")
    admin = await collector.add_token("admin", "admin")

    assert [await collector.send(one), await collector.send(two, "bank")] == ["shop", "bank"]
    assert [await collector.send(every), await collector.send(every, "new")] == ["default", "new"]
    assert await collector.send(b64encode(f"any:{one}".encode()).decode(), scheme="Basic") == "shop"
    for secret, tenant, message in (
        (one, "bank", "needs the role sender@bank, and the token one has sender@shop, viewer@bank$"),
        (two, None, "name the tenant in x-scope-orgid"),
        (admin, None, "needs the role sender@default"),
    ):
        with pytest.raises(Forbidden, match=message):
            await collector.send(secret, tenant)


@pytest.mark.slow
async def test_expired_and_revoked_tokens_and_sessions_are_refused(collector, clock):
    expiring = await collector.add_token("expiring", "sender", seconds=60)
    revoked = await collector.add_token("revoked", "sender")
    session = await collector.process.add_signed_in_user("alice", "sender")
    assert await collector.send(expiring) == await collector.send(revoked) == "default"

    await collector.process.owner.revoke_token("revoked")
    await collector.senders.refresh()
    clock.now += 60_000
    for secret in (expiring, revoked, session.secret):
        with pytest.raises(Unauthenticated):
            await collector.send(secret)


@pytest.mark.slow
async def test_tokens_from_a_replica_that_lags_are_read_again(collector, clock, monkeypatch):
    token = await collector.add_token("old", "sender")
    await collector.send(token)
    outdated = await collector.process.owner.tokens()
    await collector.process.owner.revoke_token("old")

    async def find_outdated(*_):
        return outdated

    with monkeypatch.context() as patch:
        patch.setattr(Tokens, "find", find_outdated)
        await collector.senders.refresh()
    clock.now += 60_000
    await collector.senders.refresh()

    with pytest.raises(Unauthenticated):
        await collector.send(token)


@pytest.mark.slow
async def test_token_that_is_newer_than_a_running_read_is_accepted(collector):
    collector.gate.clear()
    reads, earlier = collector.reads, asyncio.create_task(collector.senders.refresh())
    while collector.reads == reads:
        await asyncio.sleep(0.01)
    request = asyncio.create_task(collector.send(await collector.add_token("new", "sender@shop")))
    await asyncio.sleep(0)
    collector.gate.set()
    assert await asyncio.gather(earlier, request) == [True, "shop"]


@pytest.mark.slow
async def test_known_tokens_and_other_texts_cause_no_read_and_a_flood_causes_one(collector):
    token = await collector.add_token("known", "sender")
    await collector.send(token)
    reads = collector.reads

    await collector.send(token)
    with pytest.raises(Unauthenticated):
        await collector.send("not-a-token")
    assert collector.reads == reads
    errors = await asyncio.gather(*(collector.send(create_secret()) for _ in range(600)), return_exceptions=True)
    assert [type(error) for error in errors] == [Unauthenticated] * 500 + [RetryableError] * 100
    assert collector.reads == reads + 1


async def test_only_unknown_senders_must_retry_while_the_store_fails_or_hangs(collector, monkeypatch):
    known = await collector.add_token("known", "sender")
    await collector.send(known)
    new = await collector.add_token("new", "sender")

    collector.error = StoreUnavailable("away")
    with pytest.raises(RetryableError):
        await collector.send(new)
    collector.error = None
    collector.gate.clear()
    with monkeypatch.context() as patch, pytest.raises(RetryableError):  # noqa: PT012
        patch.setattr(senders_module, "_WAIT_SECONDS", 0.05)
        await collector.send(new)
    assert await collector.send(known) == "default"
    collector.gate.set()
    assert await collector.send(new) == "default"


@pytest.mark.slow
async def test_use_is_recorded_once_an_hour(collector, clock):
    token, first_use = await collector.add_token("used", "sender"), clock.now
    for elapsed, expected in ((0, 0), (HOUR - 1, 0), (HOUR, HOUR)):
        clock.now = first_use + elapsed
        await collector.send(token)
        for _ in range(2):  # the use is written between two reads
            await collector.senders.refresh()
        assert [token.last_used for token in await collector.process.owner.tokens()] == [first_use + expected]


@pytest.mark.slow
async def test_repeated_refusals_share_a_record(collector, clock):
    token = await collector.add_token("shop", "sender@shop")
    for _ in range(100):
        with pytest.raises(Forbidden):
            await collector.send(token, "bank")
    await collector.process.audit.checkpoint()

    records = await collector.process.owner.audit_records(0, clock.now + 1, actor="shop", limit=100)
    assert [(record.address, record.tenant, record.outcome, record.count) for record in records] == [
        ("192.0.2.1", "bank", "refused", count) for count in (99, 1)
    ]

"""Members that copy the configuration over HTTP. Their stores are in memory, except in the last test."""

import asyncio
from contextlib import AsyncExitStack

import pytest
import trustme
from prometheus_client import CollectorRegistry
from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.files.stored_group import StoredGroup
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.rules.overrides import RuleOverride
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.member import RecordKey, SharedRecord
from spanhouse_alerting.standby.shared_records import encode_changes
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.primary import connection, group, shared_configuration
from spanhouse_monitors.primary.connection import CONFIGURATION_PATH, Connection, MemberError
from spanhouse_monitors.primary.replication import Version
from spanhouse_monitors.primary.shared_configuration import SharedConfiguration
from spanhouse_monitors.primary.stored_configuration import StoredConfiguration
from spanhouse_query.http_api.problems import Problem
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.secret_keys import SecretKey, SecretKeys
from starlette.routing import Route

from tests.monitors.primary.test_group import Network, describe, until, write_tls
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.anyio

PLAIN, SECRET = SharedRecord("plain", has_secrets=False), SharedRecord("secret", has_secrets=True)
X, Y, Z = (RecordKey("check", "default", name) for name in "xyz")


class MemoryStore:
    def __init__(self, version=None, records=(), lost=0):
        self.version, self.records, self.is_full = version, dict(records), False
        self.count = len(self.records) + lost

    async def read(self):
        return self.version, dict(self.records), self.count

    async def write(self, version, changes, count):
        if self.is_full:
            raise StoreUnavailable("the disk is full")
        self.records = {key: record for key, record in (self.records | changes).items() if record}
        self.version, self.count = version, count


class EditedNetwork(Network):
    """The instances a and b, and the witness c. options: of single members."""

    def __init__(self, path, stack):
        super().__init__(path, stack)
        self.stores, self.configurations, self.options = {name: MemoryStore() for name in "ab"}, {}, {}

    async def start(self, name, **options):
        return await super().start(name, **options, **self.options.get(name, {}))

    def routes(self, member):
        if member.name not in self.stores:
            return super().routes(member)
        self.configurations[member.name] = configuration = SharedConfiguration(member)
        self.stack.callback(asyncio.create_task(configuration.run(self.stores[member.name])).cancel)
        return [*super().routes(member), Route(CONFIGURATION_PATH, configuration.respond, methods=["POST"])]

    async def elect(self, **options):
        members = await super().elect(**options)
        await until(lambda: self.configurations["a"].refusal() is None)
        return members

    async def edit(self, changes, name="a"):
        async with self.configurations[name].editing():
            await self.configurations[name].commit(changes)

    async def problem(self, changes, name="a"):
        with pytest.raises(Problem) as raised:
            await self.edit(changes, name)
        return f"{raised.value.status} {raised.value.detail}"


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
async def network(tmp_path, monkeypatch):
    monkeypatch.setattr(connection, "_TIMEOUT_SECONDS", MAX_SECONDS)
    monkeypatch.setattr(group, "_TICK_SECONDS", 0.01)
    monkeypatch.setattr(shared_configuration, "_WAIT_SECONDS", MAX_SECONDS)
    monkeypatch.setattr(shared_configuration, "_PAUSE_SECONDS", 0.02)
    async with AsyncExitStack() as stack:
        yield EditedNetwork(tmp_path, stack)


@pytest.fixture
def tls(tmp_path):
    authority = trustme.CA()
    return write_tls(tmp_path / "tls", authority, authority)


async def test_confirmed_change_is_on_the_standby_which_refuses_edits(network, tls):
    first, *_ = await network.elect(tls=tls)
    await network.edit({X: PLAIN, Y: SECRET})
    await network.edit({X: None})

    assert (network.stores["b"].version, network.stores["b"].records) == (Version(1, 2), {Y: SECRET})
    assert [member.version for member in (await describe(first)).members] == ["1.2", "1.2", None]
    assert await network.problem({X: PLAIN}, "b") == "409 b is a standby; make changes on the primary, a"


async def test_secret_is_refused_without_tls(network):
    await network.elect()
    await network.edit({X: PLAIN})

    assert "409 a check has a secret: secrets travel only over TLS" in await network.problem({Y: SECRET})
    assert network.stores["a"].records == {X: PLAIN}
    client = Connection(network.url("a"), "another key", None, CONFIGURATION_PATH)
    with pytest.raises(MemberError, match="status 401"):
        await client.post(b"")
    await client.close()


@pytest.mark.slow
async def test_stored_secret_is_not_copied_without_tls(network):
    network.stores["a"] = MemoryStore(records={X: SECRET})
    first, *_ = await network.elect()
    await until(lambda: first.replication.reports["b"].error)

    assert "secrets travel only over TLS" in (await describe(first)).members[1].error
    assert network.stores["b"].records == {}


@pytest.mark.slow
async def test_secret_is_refused_if_a_member_would_not_encrypt_it(network, tls):
    network.options["a"] = {"encrypts": True}
    await network.elect(tls=tls)

    assert "b would store secrets as plain text" in await network.problem({X: SECRET})


@pytest.mark.slow
async def test_change_is_refused_while_an_instance_is_down(network):
    _, second, _ = await network.elect()
    second.name = "another"  # so that it rejects all requests
    network.now += 0.1
    assert await network.problem({X: PLAIN}) == (
        "409 2 members must store each change, but only 1 can: b does not respond; c is a witness"
    )
    assert network.stores["a"].records == {}


@pytest.mark.slow
async def test_change_that_the_standby_cannot_store_is_not_confirmed(network, monkeypatch):
    first, *_ = await network.elect()
    network.stores["b"].is_full = True

    async def wait_for_error(condition):
        await until(lambda: condition() or first.replication.reports["b"].error)
        return condition()

    monkeypatch.setattr(shared_configuration, "_wait", wait_for_error)
    problem = await network.problem({X: PLAIN})
    assert (problem[:3], "(b: the disk is full)" in problem) == ("503", True)
    network.stores["b"].is_full = False
    await until(lambda: network.stores["b"].records == {X: PLAIN})


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        pytest.param((Version(3, 7), {X: PLAIN}), (Version(4, 6), {Y: PLAIN}), {Y: PLAIN}, id="stale primary"),
        pytest.param((Version(4, 6), {X: PLAIN}), (Version(3, 7), {Y: PLAIN}), {X: PLAIN}, id="former primary"),
        pytest.param((Version(4, 6), {X: PLAIN}), (Version(4, 6), {Y: PLAIN}), {X: PLAIN}, id="changed outside"),
        pytest.param(
            (Version(4, 6), {X: PLAIN}, 1), (Version(4, 6), {X: PLAIN, Y: SECRET}), {X: PLAIN, Y: SECRET}, id="a lost"
        ),
        pytest.param((Version(4, 6), {X: PLAIN}, 1), (Version(4, 6), {X: PLAIN}, 1), {X: PLAIN}, id="both lost"),
        pytest.param((None, {}), (None, {Y: PLAIN}), {Y: PLAIN}, id="empty primary"),
        pytest.param((None, {X: PLAIN}), (None, {X: SECRET, Y: PLAIN}), {X: PLAIN, Y: PLAIN}, id="both new"),
        pytest.param((None, {X: PLAIN, Y: PLAIN}), (Version(4, 6), {X: SECRET}), {X: SECRET, Y: PLAIN}, id="a new"),
        pytest.param((Version(4, 6), {X: SECRET}), (None, {X: PLAIN, Y: PLAIN}), {X: SECRET, Y: PLAIN}, id="b new"),
    ],
)
@pytest.mark.slow
async def test_members_agree_on_the_newest_version_and_keep_records_from_before_the_group(
    network, tls, first, second, expected
):
    network.stores = {"a": MemoryStore(*first), "b": MemoryStore(*second)}
    await network.elect(tls=tls)
    await until(lambda: all(store.records == expected for store in network.stores.values()))
    await network.edit({Z: PLAIN})

    assert network.stores["b"].records == expected | {Z: PLAIN}
    assert network.stores["b"].version > max(first[0] or Version(), second[0] or Version())


@pytest.mark.slow
async def test_new_primary_holds_notifications_back_for_a_while_if_it_cannot_copy(network):
    network.stores["b"] = MemoryStore(Version(4, 6), {X: PLAIN})
    network.stores["a"].is_full = True
    first, *_ = await Network.elect(network)
    await until(lambda: first.replication.local.error)

    assert first.seconds_left() == 0
    assert "a is still comparing its configuration with the other members; the disk" in await network.problem({})
    network.now += 10
    await until(first.seconds_left)


@pytest.mark.slow
async def test_store_keeps_all_kinds_with_their_version_and_encrypts_them(open_shared_store, monkeypatch):
    def open_configuration():
        alerting = Alerting(store, AlertingOptions(), CollectorRegistry())
        return StoredConfiguration(store, Catalogue(store, None, is_only_process=True), alerting)

    future = {"name": "x", "updated_at": 2**50}  # as from a clock that is ahead
    receiver = StoredReceiver(type="webhook", settings={"url": "http://127.0.0.1:1/s3cr3t"}, **future)
    others = StoredGroup(document="{}", is_shared=True, **future), StoredSlo(document="{}", **future)
    records = {
        **encode_changes("shop", [receiver, *others, RuleOverride(is_paused=True, **future)]),
        X: SharedRecord('{"http":"http://127.0.0.1:1/?token=s3cr3t"}', has_secrets=True),
        Y: SharedRecord('{"tcp":"127.0.0.1:1"}', has_secrets=False),
        Z: SharedRecord('{"type_of_a_later_release":1}', has_secrets=True),
    }
    assert [key.kind for key, record in records.items() if record.has_secrets] == ["receiver", "check", "check"]
    with open_shared_store() as store:
        monkeypatch.setattr(store, "secret_keys", SecretKeys(SecretKey(b"k" * 32)))
        configuration = open_configuration()
        assert await configuration.read() == (None, {}, 0)
        await configuration.write(Version(2, 1), records, len(records))
        assert await open_configuration().read() == (Version(2, 1), records, len(records))
        rows = store.rows("SELECT body FROM alert_acts UNION ALL SELECT definition FROM check_definitions")
        assert "s3cr3t" not in repr(rows)

        await configuration.write(Version(2, 2), dict.fromkeys(records), 0)
        assert await open_configuration().read() == (Version(2, 2), {}, 0)

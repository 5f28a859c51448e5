import json
from collections import Counter, defaultdict
from dataclasses import replace
from types import SimpleNamespace
from urllib.parse import urlencode

import pytest
from spanhouse_monitors.assignment.assignments import Assignments
from spanhouse_monitors.assignment.shares import Member, PeerShares
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_storage import StoreUnavailable
from starlette.requests import Request

pytestmark = pytest.mark.anyio

NOW = 1_800_000_000_000
TYPES = frozenset({"ping", "tcp"})
MANY_CHECKS = "checks:\n" + "".join(f"  c{number}: {{ping: a}}\n" for number in range(200))


class Collector:
    """Answers requests for a file and a list of agents. It is its own registry."""

    def __init__(self, store, path, text, known):
        path.write_text(text)
        self.path, self.known, self.now, self.reads = path, known, NOW, 0
        self.catalogue = Catalogue(store, path, is_only_process=True)
        self.assignments = Assignments(self.catalogue, self, clock=lambda: self.now)

    async def agents(self, tenant):
        self.reads += 1
        if self.known is None:
            raise StoreUnavailable("no connection")
        return self.known

    async def rewrite(self, text):
        self.path.write_text(text)
        await self.catalogue.refresh()

    async def get(self, query, etag="", tenant="default", group=None, user_agent="", is_trusted=False):
        if isinstance(query, Agent):
            identity = {"agent": query.id, "location": query.location, "zone": query.zone}
            query = urlencode(identity | {"capabilities": ",".join(query.capabilities)})
        headers = [(b"if-none-match", etag.encode()), (b"user-agent", user_agent.encode())]
        scope = {"type": "http", "path": "/checks", "query_string": query.encode(), "headers": headers}
        return await self.assignments.respond(Request(scope), tenant, group, is_trusted=is_trusted)

    async def checks(self, agent, **options):
        return {check["name"]: check for check in json.loads((await self.get(agent, **options)).body)["checks"]}

    async def runners(self, agents):
        """Return the ids of the agents that run each check, or that watch each peer."""
        runners = defaultdict(set)
        for agent in agents:
            for name, check in (await self.checks(agent)).items():
                runners[check["peer"] or name].add(agent.id)
        return runners


@pytest.fixture
def start(shared_store, tmp_path):
    return lambda text, agents=(): Collector(shared_store, tmp_path / "checks.yaml", text, agents)


def create_agents(count, location="eu", **fields):
    fields = {"location": location, "last_report": NOW, "address": "127.0.0.1", "capabilities": TYPES} | fields
    return [Agent(id=f"{location}{fields.get('zone', '')}-{number}", **fields) for number in range(count)]


async def test_only_trusted_agents_get_checks_with_secrets_and_share_all_of_them(start):
    secret = "{tcp: 'a:1', writes: AUTH hunter2}"
    trusted, others = create_agents(3, capabilities=TYPES | {"secrets"}, zone="a"), create_agents(9)
    collector = start("checks:\n" + "".join(f"  c{number}: {secret}\n" for number in range(20)), [*trusted, *others])

    shares = [await collector.checks(agent, is_trusted=True) for agent in trusted]
    assert Counter(name for share in shares for name in share) == {f"c{number}": 2 for number in range(20)}
    assert await collector.runners([*trusted, *others]) == {}
    reasons = (
        await start(f"checks: {{c: {secret}}}", others).assignments.share_of("default", others[0], NOW)
    ).unsupported
    assert "enrol an agent" in reasons["c"]


@pytest.mark.slow
async def test_two_agents_of_each_location_run_each_check(start):
    eu, us, alone = create_agents(10), create_agents(2, "us"), create_agents(1, "ap")
    collector = start(MANY_CHECKS, [*eu, *us, *alone])
    for agents, expected in [(eu, 2), (us, 2), (alone, 1)]:
        assert Counter(map(len, (await collector.runners(agents)).values())) == {expected: 200}
    assert all([20 < len(await collector.checks(agent)) < 60 for agent in eu])


@pytest.mark.slow
@pytest.mark.parametrize("change", [{"has_stopped": True}, {"last_report": NOW - 90_000}], ids=["stopped", "silent"])
async def test_only_the_checks_of_a_lost_agent_move(start, change):
    lost, *others = create_agents(6)
    collector = start(MANY_CHECKS, [lost, *others])
    before = await collector.runners(collector.known)
    collector.known = [replace(lost, **change), *others]
    after = await collector.runners(others)
    assert all(len(after[name]) == 2 and before[name] - {lost.id} <= after[name] for name in before)


@pytest.mark.slow
async def test_agents_keep_their_shares_after_an_outage_of_the_collectors(start):
    agents = create_agents(10)
    collector = start(MANY_CHECKS, agents)
    before = await collector.runners(agents)
    collector.known, collector.now = list(agents), NOW + 600_000
    assert await collector.runners(agents) == before


@pytest.mark.slow
@pytest.mark.parametrize("known", [0, 1, 2, 8])
async def test_new_agent_gets_the_same_checks_before_and_after_its_first_report(start, known):
    new, *others = create_agents(known + 1)
    collector = start(f"{MANY_CHECKS}peers: {{}}", others)
    before = await collector.checks(new)
    collector.known = [new, *others]
    assert before == await collector.checks(new) != {}


async def test_locations_and_pauses_limit_the_checks(start):
    collector = start("checks: {a: {ping: a}, b: {ping: a, locations: [us, ap]}, c: {ping: a, paused: true}}")
    queries = [f"agent=1&location={name}&capabilities=ping" for name in ("eu", "us")]
    assert [list(await collector.checks(query)) for query in queries] == [["a"], ["a", "b"]]
    assert json.loads((await collector.get("agent=1&location=eu", tenant="other")).body)["checks"] == []


@pytest.mark.slow
async def test_agents_that_run_checks_also_run_the_references(start):
    agents = create_agents(20)
    collector = start("checks: {a: {ping: a}, b: {ping: a}, gateway: {ping: a, reference: true}}", agents)
    runners = await collector.runners(agents)
    assert runners["a"] | runners["b"] <= runners["gateway"]
    assert len(runners["gateway"]) <= 6


@pytest.mark.slow
async def test_peers_are_watched_from_other_zones_first(start):
    large, small = create_agents(12, zone="a"), create_agents(2, zone="b")
    watchers = await start("peers: {watchers: 3}", large + small).runners(large + small)
    large_ids, small_ids = {agent.id for agent in large}, {agent.id for agent in small}
    assert all(len(watchers[name]) == 3 and name not in watchers[name] for name in large_ids | small_ids)
    assert all(watchers[name] > small_ids for name in large_ids)
    assert all(watchers[name] < large_ids for name in small_ids)


async def test_silent_agent_stays_watched_unlike_a_stopped_one(start, caplog):
    watcher, silent, stopped, hidden, invalid = create_agents(5)
    agents = [
        watcher,
        replace(silent, last_report=NOW - 3_600_000, address="::1"),
        replace(stopped, has_stopped=True),
        replace(hidden, address=""),
        replace(invalid, address="127.0.0.1/a"),
    ]
    (check,) = (await start("peers: {by: 'tcp:22', interval: 2s}", agents).checks(watcher)).values()
    assert (check["peer"], check["type"], check["target"]) == (silent.id, "tcp", "[::1]:22")
    assert (check["interval_ms"], check["timeout_ms"]) == (2000, 2000)
    assert "its address is invalid" in caplog.text


async def test_loopback_address_is_not_watched_from_other_hosts(start):
    local, *remote = create_agents(3)
    agents = [local, *(replace(agent, address=f"192.0.2.{number}") for number, agent in enumerate(remote, 1))]
    assert set(await start("peers: {}", agents).runners(agents)) == {agent.id for agent in remote}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "count"), [("checks: {a: {ping: a}}", 0), ("peers: {watchers: 0}", 0), ("peers: {}", 30)]
)
async def test_agents_do_not_watch_everybody_after_an_outage_of_the_collectors(start, text, count):
    agents = create_agents(100, last_report=NOW - 600_000)
    assert sum(bool(check["peer"]) for check in (await start(text, agents).checks(agents[0])).values()) == count


async def test_etag_changes_with_the_response_and_version_only_with_the_file(start):
    first, second = create_agents(2)
    collector = start("checks: {a: {ping: a}}\npeers: {}", [first, second])
    response = await collector.get(first)
    etag, version = response.headers["etag"], json.loads(response.body)["version"]
    collector.known, collector.now = [first, replace(second, last_report=NOW + 1)], NOW + 1
    unchanged = await collector.get(first, f"W/{etag}")
    assert (unchanged.status_code, unchanged.body, unchanged.headers["etag"]) == (304, b"", etag)
    assert (unchanged.headers["x-spanhouse-time"], unchanged.headers["x-spanhouse-poll"]) == (str(NOW + 1), "5")

    collector.known = [first, replace(second, address="127.0.0.2")]
    moved = await collector.get(first, etag)
    assert json.loads(moved.body)["version"] == json.loads((await collector.get(second)).body)["version"] == version
    await collector.rewrite("checks: {a: {ping: changed}}\npeers: {}")
    assert json.loads((await collector.get(first, moved.headers["etag"])).body)["version"] != version


@pytest.mark.slow
async def test_known_agents_are_used_while_the_store_is_unavailable(start):
    agents = create_agents(5)
    collector = start(MANY_CHECKS, None)
    assert (await collector.get(agents[0])).status_code == 503
    collector.known, collector.now = agents, NOW + 5000
    before = await collector.runners(agents)
    collector.known, collector.now, collector.reads = None, NOW + 600_000, 0
    await collector.rewrite(f"{MANY_CHECKS}  new: {{ping: a}}")
    after = await collector.runners(agents)
    assert (len(after.pop("new")), after, collector.reads) == (2, before, 1)


async def test_agents_keep_their_checks_until_the_stored_ones_are_read(start, shared_store, monkeypatch):
    async def fail(*_):
        raise StoreUnavailable("no connection")

    monkeypatch.setattr(shared_store.queries, "rows", fail)
    assert (await start("").get("agent=1&location=eu")).status_code == 503


@pytest.mark.parametrize(
    ("query", "detail"),
    [
        ("location=eu", "agent is required"),
        ("agent=1&location=", "location is required"),
        ("agent=1&agent=2&location=eu", "agent is given twice"),
        ("agent=1&location=eu&zone=a%0Ab", "zone must have at most 255 characters, all of them printable"),
        (f"agent={'a' * 256}&location=eu", "agent must have at most 255 characters"),
    ],
    ids=lambda text: text[:20],
)
async def test_invalid_parameters_are_rejected(start, query, detail):
    response = await start("").get(query)
    assert response.status_code == 400
    assert json.loads(response.body)["detail"].startswith(detail)


@pytest.mark.slow
def test_hundreds_of_agents_share_their_peers_evenly():
    members = [Member(f"node-{number}", "eu", "", f"zone-{number % 3}", "127.0.0.1", TYPES) for number in range(500)]
    shares = PeerShares(Peers(), members, members)
    pairs = [(watcher, peer) for watcher in members for peer in shares.of(watcher)]
    assert Counter(peer for _, peer in pairs) == dict.fromkeys(members, 3)
    assert all(watcher.zone != peer.zone for watcher, peer in pairs)
    assert max(Counter(watcher for watcher, _ in pairs).values()) <= 12


async def test_assigned_check_has_its_fingerprint(start):
    collector = start("checks: {shop: {ping: a}}", create_agents(1))
    checks = await collector.checks(collector.known[0])
    assert checks["shop"]["fingerprint"] == collector.catalogue.of("default")["shop"].revision.fingerprint


@pytest.mark.parametrize(("primary", "newer", "is_stale"), [("a", None, False), (None, None, True), ("a", "b", True)])
async def test_member_is_stale_without_a_primary_or_behind_another_member(start, primary, newer, is_stale):
    replication = SimpleNamespace(newer_member=lambda: newer)
    group = SimpleNamespace(members=["b", "a"], primary=lambda: primary, replication=replication)
    collector = start("checks: {shop: {ping: a}}")
    first = await collector.get("agent=1&location=eu", group=group)
    second = await collector.get("agent=1&location=eu", first.headers["etag"], group=group)
    assert (json.loads(first.body)["members"], second.status_code) == (["a", "b"], 304)
    assert ["X-Spanhouse-Stale" in response.headers for response in (first, second)] == [is_stale, is_stale]


@pytest.mark.parametrize(
    ("capabilities", "user_agent", "names"),
    [
        ("http,future", "spanhouse-agent/0.6.0", ["shop"]),
        ("ping", "spanhouse-agent/0.10.0", ["gateway"]),
        ("http,ping", "spanhouse-agent/1.0.0rc1", ["gateway", "shop"]),
        ("http,ping", "spanhouse-agent/0.5.0", []),
        ("http,ping", "a proxy", ["gateway", "shop"]),
        ("", "a proxy", []),
    ],
)
async def test_agent_gets_only_checks_that_it_can_run(start, capabilities, user_agent, names):
    collector = start("checks: {gateway: {ping: a, reference: true}, shop: {http: 'http://a'}}")
    query = f"agent=1&location=eu&capabilities={capabilities}"
    assert list(await collector.checks(query, user_agent=user_agent)) == names


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 2, 4])
async def test_checks_are_divided_among_the_agents_that_can_run_them(start, count):
    capable = create_agents(count, zone="a")
    agents = capable + create_agents(8, zone="b", capabilities=frozenset({"tcp"}))
    runners = await start(MANY_CHECKS + "  a-port: {tcp: 'a:1'}", agents).runners(agents)
    assert len(runners.pop("a-port")) == 2
    assert Counter(map(len, runners.values())) == {min(count, 2): 200}
    assert set().union(*runners.values()) == {agent.id for agent in capable}


async def test_only_agents_that_may_ping_watch_by_ping(start, caplog):
    capable, *others = create_agents(8, capabilities=frozenset({"tcp"}))
    agents = [replace(capable, capabilities=frozenset({"ping"})), *others]
    assert await start("peers: {}", agents).runners(agents) == {agent.id: {capable.id} for agent in others}
    assert len(await start("peers: {by: 'tcp:22'}", others).runners(others)) == 7
    assert "no agent may ping" not in caplog.text
    assert await start("peers: {}", others).runners(others) == {}
    assert "no agent may ping" in caplog.text


async def test_log_says_that_old_agents_watch_no_host(start, caplog):
    agents = create_agents(3, capabilities=frozenset())
    assert await start("peers: {by: 'tcp:22'}", agents).runners(agents) == {}
    assert "no host is watched, because no agent can run checks; upgrade them" in caplog.text

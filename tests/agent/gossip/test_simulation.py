"""The protocol and the notifier in a simulated network, in which every agent has a different, wrong clock."""

import pytest
from spanhouse_agent.gossip.messages import MAX_BYTES, Codec, Kind, Message, Record
from spanhouse_agent.gossip.protocol import FAN_OUT, HOP_LIMIT

from benchmarks.monitors.gossip_simulation import KEY, Network, measure

SERVER = "ServerUnreachable"


def converge(network, limit=30):
    network.run_until(lambda agent: set(map(int, agent.members.alive)) == network.agents.keys() - {agent.number}, limit)


def start(size, seed=1, **options):
    """Return a group that has found itself and has reported the missing server."""
    network = Network(size, seed, **options)
    converge(network)
    network.run(35)
    assert take_notifications(network) == [({SERVER}, set())]
    return network


def take_notifications(network):
    """Return the firing and the resolved alerts of each new notification, with numbers for agents that are down."""
    notifications, network.notifications = network.notifications, []
    return [
        tuple({int(alert.peer) if alert.name == "AgentDown" else alert.name for alert in alerts} for alerts in groups)
        for _, groups in notifications
    ]


def notifier_of(network):
    (elected,) = {agent.notifier.elected for agent in network.agents.values()}
    return int(elected)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("size", "is_notifier"), [(3, True), (30, False), (30, True)])
def test_all_learn_of_a_kill_and_one_notifies_of_it_and_of_the_restart(size, is_notifier):
    network = start(size)
    victim = (notifier_of(network) + (not is_notifier)) % size
    del network.agents[victim]
    network.run_until(lambda agent: agent.members.down, 25)
    network.run(20)
    assert take_notifications(network) == [({SERVER, victim}, set())]
    network.start(victim)
    converge(network)
    network.run(15)
    assert take_notifications(network) == [({SERVER}, {victim})]
    assert network.declared_down == {victim}


@pytest.mark.slow
def test_nobody_is_down_in_ten_minutes_with_a_loss_of_ten_percent():
    network = start(30)
    network.loss = 0.1
    network.run(600)
    assert (network.declared_down, network.notifications) == (set(), [])


@pytest.mark.slow
@pytest.mark.parametrize("side", [set(range(15)), {7, 8}])
def test_each_side_of_a_partition_notifies_once_and_they_converge(side):
    network = start(30)
    others = network.agents.keys() - side
    network.side = side
    network.run(90)
    assert sorted(number in side for number, _ in network.notifications) == [False, True]
    assert {frozenset(firing) for firing, _ in take_notifications(network)} == {
        frozenset({SERVER, *side}),
        frozenset({SERVER, *others}),
    }
    network.side, network.declared_down = set(), set()
    converge(network)
    network.run(70)
    notifications = take_notifications(network)
    assert len(notifications) == 2
    assert all(notification in notifications for notification in [({SERVER}, side), ({SERVER}, others)])


@pytest.mark.slow
def test_agent_that_is_alone_reports_its_isolation_and_declares_nobody_down():
    network = start(5)
    for number in range(4):
        network.agents[number].has_server = True
    network.run(70)
    assert take_notifications(network) == [(set(), {SERVER})]
    network.side = {4}
    network.run(40)
    assert take_notifications(network) == [({SERVER, "AgentIsolated"}, set())]
    network.side = set()
    network.run(20)
    assert take_notifications(network) == [(set(), {SERVER, "AgentIsolated"})]
    assert network.declared_down == {4}


@pytest.mark.slow
def test_announced_failure_is_resolved_only_by_the_recovery_also_after_a_change_of_the_notifier():
    network = start(6)
    notifier = notifier_of(network)
    victim = (notifier + 1) % 6
    del network.agents[victim]
    network.run(90)
    network.agents[(notifier + 2) % 6].has_server = True
    network.run(70)
    assert take_notifications(network) == [({SERVER, victim}, set()), ({victim}, {SERVER})]
    network.agents.pop(notifier).protocol.leave()
    network.run(10)
    network.start(victim)
    network.run(20)
    assert take_notifications(network) == [(set(), {victim})]


@pytest.mark.slow
def test_clean_stops_and_quick_restarts_raise_no_alarm():
    network = start(8)
    network.run(60)
    notifier = notifier_of(network)
    network.agents.pop(notifier).protocol.leave()
    network.start((notifier + 1) % 8)
    network.run(40)
    converge(network, limit=0)
    network.start(notifier)
    converge(network)
    assert network.declared_down == set()
    assert all(notification == ({SERVER}, set()) for notification in take_notifications(network))


@pytest.mark.slow
@pytest.mark.parametrize(("pause", "name"), [(0, "host-3"), (60, "host-3"), (0, "other")])
def test_agent_with_a_new_id_replaces_the_one_with_its_name_and_address(pause, name):
    network = start(6)
    del network.agents[3]
    network.run(pause)
    network.start(3)
    protocol = network.agents[3].protocol
    protocol.record = protocol.record._replace(id=f"{99:012}", name=name)
    network.run(90)
    expected = {"host-3": set(), "other": {3}}[name]
    assert all(set(map(int, agent.members.down)) == expected for agent in network.agents.values())
    assert all(len(agent.members.alive) == 5 for agent in network.agents.values())
    if pause:
        assert take_notifications(network)[-1] == ({SERVER}, {3})


@pytest.mark.slow
def test_next_agent_notifies_if_the_webhook_fails_for_the_first():
    network = start(4)
    notifier = notifier_of(network)
    network.run(60)
    network.agents[notifier].reaches_webhook = False
    del network.agents[victim := (notifier + 1) % 4]
    network.run(120)
    assert take_notifications(network) == [({SERVER, victim}, set())]


@pytest.mark.slow
def test_agent_that_was_paused_suspects_nobody():
    network = start(5)
    agent = network.agents[2]
    agent.is_paused = True
    network.run(300)
    agent.is_paused = False
    for _ in range(40):
        network.run(0.25)
        assert (len(agent.members.alive), agent.protocol.is_isolated) == (4, False)
    converge(network)


@pytest.mark.slow
def test_peer_that_is_down_for_a_day_is_forgotten():
    network = start(3)
    del network.agents[2]
    network.run(30)
    for agent in network.agents.values():
        agent.members.expire(agent.protocol.now + 86_400)
    network.run(10)
    assert [len(agent.members.records) for agent in network.agents.values()] == [1, 1]


@pytest.mark.slow
def test_change_of_health_goes_to_three_peers_for_five_hops_and_reaches_all():
    network = start(20, name='"' * 61 + "{}")  # the longest records
    network.capture = []
    protocol = network.agents[5].protocol
    protocol.publish(protocol.record._replace(health=(95, 1, 0, 1, 0)))
    network.run(8)
    messages = [(source, Codec([KEY]).decode(datagram)) for source, _, datagram in network.capture]
    pushes = [(source, message) for source, message in messages if message.kind is Kind.GOSSIP]
    assert [source for source, _ in pushes].count(5) == FAN_OUT
    assert {hops for _, message in pushes for hops, _ in message.rumours} <= set(range(HOP_LIMIT - 1))
    del network.agents[5]
    assert {agent.members.records[protocol.record.id].health[0] for agent in network.agents.values()} == {95}


def test_replayed_datagrams_do_not_revive_an_agent_even_for_a_peer_that_has_restarted():
    network = Network(4, seed=1)
    network.capture = []
    network.run(20)
    recording = [datagram for source, _, datagram in network.capture if source == 3]
    del network.agents[3]
    network.run(30)
    network.start(2)
    network.run(10)
    for agent in network.agents.values():
        records = dict(agent.members.records)
        for datagram in recording * 2:
            agent.protocol.receive(datagram, ("agent", 99))
        assert agent.members.records == records
        assert agent.codec.rejections["repeated or overtaken"] >= len(recording)


def test_forged_damaged_and_oversized_datagrams_are_rejected():
    agent = Network(1, seed=1).agents[0]
    message = Message(Kind.PING, Record("stranger", "session", "stranger", 0), agent.protocol.record.session)
    valid = Codec([KEY]).encode(message)
    oversized = Codec([KEY]).encode(message._replace(cursor="x" * MAX_BYTES))
    unknown = Codec([KEY]).encode(message._replace(kind="other"))
    for datagram in (
        Codec([b"other"]).encode(message),
        valid[:-1],
        valid.replace(b"str", b"STR"),
        b"",
        oversized,
        unknown,
    ):
        agent.protocol.receive(datagram, ("agent", 1))
    assert agent.codec.rejections == {"wrong key": 4, "too large": 1, "unknown format": 1}
    assert agent.members.records == {}
    assert Codec([b"next", KEY]).decode(valid) == message._replace(rumours=[])


@pytest.mark.slow
def test_traffic_of_each_agent_is_bounded():
    result = measure(100, seconds=30)
    assert result["wrongly_down"] == 0
    assert max(result["most_sent_bytes_per_second"], result["most_received_bytes_per_second"]) < 5000


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "overlap", "outage_after", "alerts"),
    [
        ("host-3", 0, 30, {SERVER}),
        ("host-3", 90, 30, {SERVER, 3}),
        ("new", 0, 90, {SERVER, 3}),
        ("new", 0, 240, {SERVER}),
    ],
    ids=["replaced", "same name", "failed with the server", "removed"],
)
def test_outage_does_not_report_replaced_or_removed_hosts(name, overlap, outage_after, alerts):
    network = start(4)
    network.agents[0].has_server = True
    network.start(4)
    protocol = network.agents[4].protocol
    protocol.record = protocol.record._replace(name=name)
    network.run(overlap)
    del network.agents[3]
    network.run(outage_after)
    network.agents[0].has_server = False
    network.run(30)
    assert take_notifications(network)[-1] == (alerts, set())


@pytest.mark.slow
def test_agent_that_was_paused_with_its_clocks_withdraws_its_server():
    network = start(4)
    agent = network.agents[3]
    agent.has_server = True
    network.run(5)
    agent.is_paused = True
    network.run(60)
    agent.protocol.publish = lambda _: None  # it has no new delivery, and sees no timeout
    agent.is_paused = False
    network.run(30)
    assert take_notifications(network)[-1] == ({SERVER}, {3})

"""The labels that keep the series of different resources apart."""

from itertools import pairwise
from random import Random

import pytest
from spanhouse_query.metrics.identity.identities import label_of
from spanhouse_query.metrics.identity.learning import read_identities
from spanhouse_query.store_access.reader import Reader

from tests.query.metrics.identity.resources import level, send, work
from tests.query.metrics.promql_queries import at, query_instant, query_value, values_by_labels
from tests.support.clock import current_time

pytestmark = pytest.mark.slow

WEB = {"service.name": "web"}
POD = {"k8s.namespace.name": "shop", "k8s.pod.name": "db-0", "k8s.pod.uid": "1"}
AWKWARD_NAMES = ["job", "instance", "le", "host", "__name__", "otel_scope_name", "room", "9 lives", "größe", "a'b\n"]
PREFIXES = ["", "vendor.", "k8s.", "process.", "cloud.", "my-"]
SUFFIXES = ["", ".name", ".id", "_key", ".version"]


def results(service, tenant, expression, seconds=60):
    return values_by_labels(query_instant(service, tenant, expression, seconds))


def invent_name(random):
    if random.random() < 0.2:
        return random.choice(AWKWARD_NAMES)
    return random.choice(PREFIXES) + "".join(random.choices("bcdfgklmprst", k=5)) + random.choice(SUFFIXES)


def invent_resources(random):
    """Return resources that differ in some attributes, and the key of an id that each restart changes."""
    names = []
    while len(set(names)) < 5:
        names = [invent_name(random) for _ in range(5)]
    constant, id_key, *keys = names
    common = random.choice([{}, WEB, {**WEB, "service.instance.id": "one"}, {**WEB, "telemetry.sdk.name": "sdk"}])
    keys = keys[: random.randint(1, 3)]
    rows = {tuple(random.choice(["a", "b", "c", "d", 7]) for _ in keys) for _ in range(random.randint(1, 8))}
    return [{**common, constant: "x", **dict(zip(keys, row, strict=True))} for row in sorted(rows, key=repr)], id_key


@pytest.mark.parametrize("seed", range(12))
def test_count_sum_and_rate_are_those_of_the_resources(service, tenant, seed):
    random = Random(seed)
    resources, id_key = invent_resources(random)
    invent_id = random.choice([lambda: random.randbytes(16).hex(), lambda: f"run-{random.randrange(10**6)}"])
    lives, rates, restarts = [], [random.randint(1, 9) for _ in resources], set()
    for attributes, rate in zip(resources, rates, strict=True):
        offset = random.randrange(10)
        bounds = [0, *random.sample([300, 600], random.randint(0, 2)), 900]
        bounds.sort()
        restarts |= set(bounds)
        for start, end in pairwise(bounds):
            seconds = range(start + offset, end, 10)
            metrics = [level(rate, seconds=seconds, attributes={"room": "x"}), work(rate, seconds, seconds[0] - 10)]
            lives.append((end, {**attributes, id_key: invent_id()}, metrics))
    is_late = random.random() < 0.5
    for end in sorted(restarts - {0}):
        ended = [(attributes, metrics) for own_end, attributes, metrics in lives if own_end == end]
        send(service, tenant, ended, received_at=None if is_late else at(end - 1))

    for seconds in (290, 330, 590, 630, 890):
        assert query_value(service, tenant, "count(level)", seconds) == len(resources)
        assert query_value(service, tenant, "sum(level)", seconds) == sum(rates)
        assert query_value(service, tenant, "sum(rate(work_total[2m]))", seconds) == pytest.approx(sum(rates))
    for series in query_instant(service, tenant, "level", 890):
        matchers = ", ".join(f'{name}="{value}"' for name, value in series["metric"].items())
        assert series in query_instant(service, tenant, f"{{{matchers}}}", 890)


def test_objects_of_kubernetes_have_their_names_from_the_start(service, tenant):
    deployment = {"k8s.namespace.name": "shop", "k8s.deployment.name": "cart", "k8s.deployment.uid": "1"}
    send(service, tenant, [(deployment, [level(3)]), (POD, [level(2)])])

    assert results(service, tenant, "level") == {
        (("k8s_deployment_name", "cart"), ("k8s_namespace_name", "shop")): 3,
        (("k8s_namespace_name", "shop"), ("k8s_pod_name", "db-0")): 2,
    }


def test_containers_of_two_receivers_match(service, tenant):
    resources = []
    for name, used in (("db", 900), ("proxy", 50)):
        container = {**POD, "k8s.container.name": name}
        in_cluster = {**container, "k8s.node.name": "north", "container.id": name * 6, "container.image.name": name}
        resources += [(container, [level(used, "used")]), (in_cluster, [level(1000, "allowed")])]
    send(service, tenant, resources)

    assert sorted(results(service, tenant, "used / allowed").values()) == [0.05, 0.9]
    assert results(service, tenant, 'sum by ("k8s.pod.name") (used)') == {(("k8s.pod.name", "db-0"),): 950}


def test_metric_of_only_one_resource_has_its_labels_too(service, tenant):
    first = {**WEB, "shard": "a", "zone": "north"}, [level(10), level(1, "failed")]
    send(service, tenant, [first, ({**WEB, "shard": "b", "zone": "south"}, [level(20)])])

    assert results(service, tenant, "failed / level") == {(("job", "web"), ("shard", "a"), ("zone", "north")): 0.1}


@pytest.mark.parametrize(
    ("matcher", "expected"),
    [
        ('queue_kind="a"', [1]),
        ('"queue.kind"="a"', [1]),
        ('queue_kind!="a"', [2, 4]),
        ('queue_kind=""', [4]),
        ('queue_kind=~"a|b"', [1, 2]),
    ],
)
def test_matchers_select_by_the_added_labels(service, tenant, matcher, expected):
    resources = [("web", "a", 1), ("web", "b", 2), ("alone", "a", 4)]
    send(service, tenant, [({"service.name": job, "queue.kind": kind}, [level(n)]) for job, kind, n in resources])

    assert sorted(results(service, tenant, f"level{{{matcher}}}").values()) == expected


def test_attribute_of_the_point_does_not_hide_that_of_the_resource(service, tenant):
    point = {"room": "x"}
    send(service, tenant, [({"room": room}, [level(n, attributes=point)]) for n, room in enumerate("ab")])

    assert results(service, tenant, 'level{resource_room="b"}') == {(("resource_room", "b"), ("room", "x")): 1}


def test_resources_without_a_common_series_keep_their_labels(service, tenant):
    resources = [
        ({**WEB, "part": "a"}, [level(1, attributes={"room": "x"})]),
        ({**WEB, "part": "b"}, [level(2, attributes={"room": "y"}), level(4, "other")]),
    ]
    send(service, tenant, resources)

    assert results(service, tenant, "level / ignoring (room) group_left other") == {
        (("job", "web"), ("room", "x")): 0.25,
        (("job", "web"), ("room", "y")): 0.5,
    }


def test_labels_do_not_depend_on_the_range(service, tenant):
    day = -86_400
    both = [({**WEB, "shard": shard}, [level(1, seconds=(day, day + 30))]) for shard in "ab"]
    send(service, tenant, both, received_at=at(day + 30))
    send(service, tenant, [({**WEB, "shard": "b"}, [level(3)])])

    assert results(service, tenant, "level") == {(("job", "web"), ("shard", "b")): 3}


def test_next_query_sees_a_new_resource(service, tenant):
    send(service, tenant, [({**WEB, "shard": "a"}, [level(1)])])
    assert results(service, tenant, "level") == {(("job", "web"),): 1}

    send(service, tenant, [({**WEB, "shard": "b"}, [level(2)])])

    assert query_value(service, tenant, "sum(level)", 60) == 3


def test_new_resource_removes_no_label(service, tenant):
    def resource(region, account, queue):
        return {**WEB, "cloud.region": region, "cloud.account.id": account, "queue": queue}, [level(1)]

    labels = set()
    for new in ([("eu", "1", "a"), ("us", "2", "a")], [("eu", "3", "a")], [("eu", "3", "b")], [("eu", "3", "9" * 12)]):
        send(service, tenant, [resource(*values) for values in new])
        earlier, labels = labels, {name for own in results(service, tenant, "level") for name, _ in own}
        assert earlier <= labels

    assert query_value(service, tenant, "count(level)", 60) == 5
    new_process = Reader(service.store, tenant, current_time())
    identities = service.client.portal.call(read_identities, new_process)
    assert {"job", *map(label_of, identities.keys["other:web"])} == labels


def test_rollback_continues_the_series(service, tenant):
    for index, version in enumerate("12123"):
        resource = {**WEB, "service.instance.id": "one", "service.version": version}
        send(service, tenant, [(resource, [level(5, seconds=range(index * 300, index * 300 + 300, 60))])])

    assert [query_value(service, tenant, "sum(level)", seconds) for seconds in (330, 630, 930, 1230)] == [5] * 4


def test_deployment_that_changes_two_attributes_counts_once(service, tenant):
    for start, build, commit in ((0, "101", "9f3a2c1"), (90, "102", "77b0e4d")):
        common, metrics = {**WEB, "build": build, "git.commit": commit}, [level(5, seconds=(start, start + 60))]
        send(service, tenant, [({**common, "shard": shard}, metrics) for shard in "ab"])

    assert query_value(service, tenant, "sum(level)", 120) == 10


def test_pods_stay_apart_if_their_points_have_an_instance(service, tenant):
    pods = [({**WEB, "k8s.pod.name": f"web-{n}"}, [level(n, attributes={"instance": "db"})]) for n in (1, 2)]
    send(service, tenant, pods)

    assert query_value(service, tenant, "sum(level)", 60) == 3


def test_operands_match_while_a_resource_arrives(service, tenant):
    send(service, tenant, [({**WEB, "shard": "a"}, [level(10), level(1, "failed")])])
    assert query_value(service, tenant, "failed / level", 60) == 0.1

    send(service, tenant, [({**WEB, "shard": "b"}, [level(10)])])

    assert query_value(service, tenant, "failed / level", 60) == 0.1

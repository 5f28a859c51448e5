"""The checks of servers before they join a cluster. tests/cluster joins real ones."""

from types import SimpleNamespace

import pytest
from spanhouse_storage import ServerConfig, StoreError
from spanhouse_storage.cluster_admin import keeper, servers

MEMBERS = {"01": "ch-1", "02": "ch-2"}


class NewServer(SimpleNamespace):
    """A server without the databases, whose Keeper knows MEMBERS. It accepts no statement that changes something."""

    def __init__(self, url, **values):
        defaults = {"id": url, "cluster": "main", "shard": "03", "replica": url, "keeper": 1, "is_running": False}
        super().__init__(url=url, **(defaults | {"databases": set()} | values))
        self.is_member = len(self.databases) == 2
        self.layout = SimpleNamespace(database="db", shard_database="db_shard")

    def rows(self, sql, path="", database=None, **_):
        if database:
            return [(1,)] * (database in self.databases)
        nodes = {
            "": [self.keeper],
            "/clickhouse/databases/db_shard/replicas": [f"{shard}|{name}" for shard, name in MEMBERS.items()],
            "/clickhouse/databases/db_shard/replicas/01|ch-1": ["log_ptr", *["active"] * self.is_running],
            "/clickhouse/databases/db/metadata": ["id"],
            "/clickhouse/tables/id": ["main"],
        }
        return [(name,) for name in nodes.get(path, [])]

    def command(self, sql):
        pytest.fail(f"{self.url} got {sql}")


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ([{}, {"cluster": "other"}], "the macro `cluster` is 'other' on s1, but 'main' on s0"),
        ([{"cluster": "other"}], "the macro `cluster` is 'other' on s0, but 'main' in the cluster"),
        ([{}, {"replica": "s0"}], "s0 has the same macros `shard` and `replica` as s1"),
        ([{}, {"keeper": 2}], "s1 does not use the same Keeper as s0"),
        ([{}, {"shard": "015"}], "s1 would add the shard '015', which must sort after '02'"),
        ([{"shard": "020"}], "s0 would add the shard '020', which must sort after '02'"),
        ([{"shard": "01", "replica": "ch-1"}], "s0 has the same .* that is down; .* --replace-lost"),
        ([{"shard": "01", "replica": "ch-1", "is_running": True}], "s0 has the same .* that is running"),
        ([{"shard": "01"}], r"s0 cannot copy the shard 01, whose other replicas are down \(ch-1\)"),
        ([{"databases": {"db", "db_shard"}}], "Keeper does not know s0 .* `SYSTEM RESTORE DATABASE REPLICA`"),
    ],
)
def test_no_server_joins_unless_all_fit(monkeypatch, given, message):
    nodes = {f"s{number}": NewServer(f"s{number}", **values) for number, values in enumerate(given)}
    monkeypatch.setattr(servers, "Node", lambda config, _: nodes[config.url])
    assert keeper.read_shards(nodes["s0"]) == MEMBERS.keys()
    with pytest.raises(StoreError, match=message):
        servers.join_servers(ServerConfig(url="s0", database="db"), list(nodes))


def test_lost_servers_are_all_dropped_before_the_first_one_joins(monkeypatch):
    nodes, dropped = {name: NewServer(name) for name in ("s0", "s1")}, []

    def join(*_):
        raise StoreError(f"joining after {dropped}")

    monkeypatch.setattr(servers, "Node", lambda config, _: nodes[config.url])
    monkeypatch.setattr(servers, "_join", join)
    monkeypatch.setattr(keeper, "find_predecessors", lambda _: {"db_shard": False})
    monkeypatch.setattr(keeper, "drop_predecessor", lambda node, _: dropped.append(node.url))
    with pytest.raises(StoreError, match=r"joining after \['s0', 's1'\]"):
        servers.join_servers(ServerConfig(url="s0", database="db"), list(nodes), replace_lost=True)


def test_server_that_another_process_has_joined_is_not_its_own_predecessor():
    node = NewServer("s0", shard="01", replica="ch-1", is_running=True)
    assert keeper.find_predecessors(node) == {"db_shard": True}
    rows = node.rows
    node.rows = lambda sql, **values: [(1,)] if "system.databases" in sql else rows(sql, **values)
    assert keeper.find_predecessors(node) == {}

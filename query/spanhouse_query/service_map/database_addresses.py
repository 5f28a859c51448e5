"""Which values of `server.address` belong to the same database server.

A client reports what it was configured with: one host, a list of endpoints with an optional target, or the URL of a
service discovery. Addresses with a common member are one server, also through others:

    db-a                                   db-a
    db-a:6432,db-b:6432                    db-a
    db-b                                   db-a
    mongodb+srv://orders.example.com       orders.example.com
    watch-a:26379,watch-b:26379/carts      watch-a/carts, because these hosts also have another target
    watch-a:26379/sessions                 watch-a/sessions
"""

import re
from collections import defaultdict
from collections.abc import Collection
from typing import NamedTuple

# Clients of these databases address the members of a cluster one by one, whose names differ only in numbers.
_CLUSTER_DATABASES = {"cassandra", "scylladb", "couchbase", "elasticsearch", "hbase", "mongodb", "opensearch"}
_ADDRESS = re.compile(r"(?:[\w+.:-]+://)?(?P<endpoints>[^/?#]*)/?(?P<target>.*)", re.DOTALL)
_ENDPOINT_WITH_PORT = re.compile(r"\[(.*)\](?::\d+)?|([^:]*):\d+")
_KUBERNETES_DOMAIN = re.compile(r"\.svc(\.cluster\.local)?\.?$")
_STATEFUL_SET_MEMBER = re.compile(r"^(?P<set>[^.]+)-\d+\.(?P<service>(?P=set)\b.*)$")


class Server(NamedTuple):
    """id: equal for all addresses of a server. name: a short form of one address. Both are empty without an address."""

    id: str
    name: str


def identify_servers(system: str, addresses: Collection[str]) -> dict[str, Server]:
    """Return the server at each address of one database system."""
    parsed = {address: _parse(address) for address in sorted(addresses)}
    targets = defaultdict(set)
    for hosts, target in parsed.values():
        for host in hosts if target else ():
            targets[host].add(target)
    members = {
        address: [f"{host}/{target}" if target and len(targets[host]) > 1 else host for host in hosts]
        for address, (hosts, target) in parsed.items()
    }
    groups: dict[str, set[str]] = {}  # by the id of a member, those of all members that are known to belong together
    for names in members.values():
        ids = {_member_id(system, name) for name in names}
        group = ids.union(*(groups.get(member, ()) for member in ids))
        groups |= dict.fromkeys(group, group)
    return {
        address: Server(min(groups[_member_id(system, names[0])]), min(names)) for address, names in members.items()
    }


def _parse(address: str) -> tuple[list[str], str]:
    """Return the hosts of an address, and its target."""
    parts = _ADDRESS.fullmatch(address)
    if not parts or not parts["endpoints"]:
        return [address], ""
    return [_short_host(endpoint.strip()) for endpoint in parts["endpoints"].split(",")], parts["target"]


def _short_host(endpoint: str) -> str:
    """Return a host without its port, its Kubernetes cluster domain and its number in a stateful set."""
    with_port = _ENDPOINT_WITH_PORT.fullmatch(endpoint)
    host = _KUBERNETES_DOMAIN.sub("", (with_port[1] or with_port[2] or "") if with_port else endpoint)
    member = _STATEFUL_SET_MEMBER.match(host)
    return member["service"] if member else host


def _member_id(system: str, member: str) -> str:
    host, slash, target = member.partition("/")
    return re.sub(r"\d+", "", host) + slash + target if system in _CLUSTER_DATABASES else member

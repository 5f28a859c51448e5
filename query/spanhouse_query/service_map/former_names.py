"""Names that queues and databases had before their broker, address or namespace was needed or known.

Saved filters, rules and silences have these names, so they still select the node.

`server="orders"` matches `orders@kafka`, and `server!="orders"` leaves it out. `server="postgresql"` matches
`postgresql:shop`. But `server!="postgresql"` keeps that node, because it also has calls that never had the former name.
"""

from dataclasses import replace
from functools import lru_cache
from typing import NamedTuple

from spanhouse_calls import EdgeTable
from spanhouse_storage.columns import Names

from spanhouse_query.service_map.equal_names import name_queues, split_queue
from spanhouse_query.service_map.node_names import display_names
from spanhouse_query.store_access.reader import NodeNames


class Renaming(NamedTuple):
    """is_taken: whether another queue or database still has the former name."""

    former: str
    current: str
    is_taken: bool

    @property
    def is_split(self) -> bool:
        """Whether the node is a part of the former one. Otherwise the former one has joined it."""
        separator = ":" if "@" in self.former else "@"
        return self.current.startswith(self.former + separator)


@lru_cache(maxsize=16)
def list_renamings(node_names: NodeNames) -> tuple[Renaming, ...]:
    queues, databases = name_queues(node_names.qualified), display_names(node_names.databases)
    taken = {*queues.values(), *databases.values()}
    # One node had the calls of these names until a broker or database told them apart. Another may have the name now.
    pairs = {(split_queue(current)[0], current) for current in queues.values()}
    unjoined = display_names(node_names.databases, joins_unnamed=False)
    pairs |= {(unjoined[stored], current) for stored, current in databases.items()}
    # A node had these names until a second cluster or address appeared.
    shorter = {(_without_cluster(current), current) for current in queues.values()}
    shorter |= {(stored.rpartition("@")[0] or stored, current) for stored, current in databases.items()}
    pairs |= {pair for pair in shorter if pair[0] not in taken and pair[0] not in node_names.services}
    return tuple(Renaming(former, current, former in taken) for former, current in sorted(pairs) if former != current)


def find_current_names(name: str, node_names: NodeNames) -> set[str]:
    """Return the nodes that a parameter means by a former name. A node that has the name today comes first."""
    renamings = list_renamings(node_names)
    return {renaming.current for renaming in renamings if renaming.former == name and not renaming.is_taken}


def restore_name(edges: EdgeTable, name: str, node_names: NodeNames) -> EdgeTable:
    """Give a former name back to the nodes that had it. Their rows are not merged."""
    current_names = find_current_names(name, node_names)
    if not current_names:
        return edges
    names = Names()
    numbers = names.numbers(name if shown in current_names else shown for shown in edges.names)
    return replace(edges, names=list(names), client=numbers[edges.client], server=numbers[edges.server])


def _without_cluster(queue: str) -> str:
    destination, broker = split_queue(queue)
    return f"{destination}@{broker.partition(':')[0]}" if broker else queue

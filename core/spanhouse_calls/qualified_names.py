"""Stored names of peers that include the broker of a queue, or the namespace of a service.

The native module adds these qualifiers. Queries show them only where they tell equal names apart.
"""

from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.columns import Names

BROKER_MARK = "\x1fbroker="
"""Precedes `system/cluster`. The cluster can be empty."""
BROKER_NAMESPACE_MARK = "\x1f"
"""Can follow the cluster, and precedes a part of the broker, such as a virtual host of RabbitMQ."""
GUESSED_MARK = f"{BROKER_MARK}(guessed)/"
"""Ends the name of a queue that no attribute names."""
OTHER_KEY_MARK = f"{BROKER_MARK}(other key)/"
"""Ends the name of a queue that an attribute outside the semantic conventions names."""
NAMESPACE_MARK = "\x1fnamespace="


def is_qualified(name: str) -> bool:
    return BROKER_MARK in name or NAMESPACE_MARK in name


def without_qualifier(name: str) -> str:
    return name.partition(BROKER_MARK)[0].partition(NAMESPACE_MARK)[0]


def may_be_qualified(column: str) -> str:
    """Return an SQL condition that holds for all qualified names."""
    return f"position({column}, char(31)) > 0"


def number_destinations(names: Iterable[str]) -> NDArray[np.uint32]:
    """Return a number for each name, which is equal for queues that differ only in their broker, and 0 for no name.

    A framework and its client library can report different systems for the same message. A guessed name
    counts as none, because it can differ from the name that another span of the same message reports.
    """
    return Names("").numbers("" if name.endswith(GUESSED_MARK) else name.partition(BROKER_MARK)[0] for name in names)

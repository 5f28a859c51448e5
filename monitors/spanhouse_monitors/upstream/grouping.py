"""The attributes by which histograms are grouped, and the merging of groups that have too few hosts."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Set

from spanhouse_monitors.upstream.places import REGION, ZONE
from spanhouse_monitors.upstream.rollups import Key

# Any other attribute could name a node, as a mount point or an address does. So can a location, by default.
DEFAULT_ATTRIBUTES = frozenset(
    (
        *("state", "status", "direction", "type", "mode", "phase", "check.name", "check.type", "cpu.mode"),
        *("system.memory.state", "system.filesystem.state", "disk.io.direction", "network.io.direction"),
        "process.executable.name",
    )
)
_ALWAYS_SENT = (REGION, ZONE, "service")


def expand_attributes(names: Collection[str]) -> frozenset[str]:
    """Return the attributes that the option `upstream_group_by` adds to those that are always sent."""
    defaults = DEFAULT_ATTRIBUTES if "default" in names else frozenset()
    return defaults.union(names).difference(["default", *_ALWAYS_SENT])


def restrict(key: Key, attributes: Set[str]) -> Key:
    """Return the key of the group that contains another one if only some attributes count."""
    if key.origin:
        return key
    return key._replace(attributes=tuple(p for p in key.attributes if p[0] in attributes or p[0] in _ALWAYS_SENT))


def find_small_groups(contributors: Mapping[Key, Set[int]], sent: Iterable[Key], min_nodes: int) -> dict[Key, Key]:
    """Return the groups that lose their added attributes, each with the rest that it joins.

    Say a zone is grouped by `team`, the minimum is 5, and the teams have 9, 6 and 1 hosts. The last is too small. It
    would also be alone in the rest, or be the difference to the zone's total in the fleet. So a second team joins it.

    sent: the groups that earlier revisions have. They stay as they are, because what was sent cannot be moved.
    """
    sent_keys = set(sent)
    parts: defaultdict[Key, list[Key]] = defaultdict(list)
    for key in sorted(contributors):
        parts[restrict(key, DEFAULT_ATTRIBUTES)].append(key)
    small_groups: dict[Key, Key] = {}
    for rest, keys in parts.items():
        unsent = [key for key in keys if key not in sent_keys]
        can_split = rest not in sent_keys
        large = [key for key in unsent if can_split and key != rest and len(contributors[key]) >= min_nodes]
        small = set(unsent).difference(large)
        if large and 0 < len(set[int]().union(*(contributors[key] for key in small))) < min_nodes:
            small.add(large[-1])
        small_groups |= dict.fromkeys(small - {rest}, rest)
    return small_groups

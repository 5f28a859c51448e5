"""The routing tree, with inherited settings resolved."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from spanhouse_alerting.records.alert import INCIDENT_LABEL, Labels, fingerprint
from spanhouse_alerting.records.matchers import Matcher, format_matchers, matches, quote
from spanhouse_alerting.routing.alertmanager_file import ALL_LABELS, AlertmanagerFile, Route
from spanhouse_alerting.routing.policies import Escalation
from spanhouse_alerting.routing.time_intervals import TimeInterval

_INHERITED = ("receiver", "group_by", "group_wait", "group_interval", "repeat_interval")
_ESCALATION = "escalation"
_SUBSCRIPTION = "api"


@dataclass(frozen=True, slots=True)
class GroupIdentity:
    """What distinguishes a group of alerts. id: a hash of the other fields. route: the key of a node."""

    id: str
    receiver: str
    route: str
    labels: Labels

    @property
    def key(self) -> str:
        """The route and the labels, as in Alertmanager's `groupKey`."""
        pairs = ", ".join(f"{name}={quote(value)}" for name, value in sorted(self.labels.items()))
        return f"{self.route}:{{{pairs}}}"

    @property
    def is_escalation(self) -> bool:
        return self.route == _ESCALATION


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A route or an escalation. The defaults are those of Alertmanager.

    key: the matchers on the path from the root, which other routes do not affect. labels: templates.
    """

    key: str = ""
    receiver: str = ""
    matchers: tuple[Matcher, ...] = ()
    continues: bool = False
    labels: Labels = field(default_factory=dict)
    group_by: tuple[str, ...] = ()
    group_wait: int = 30_000
    group_interval: int = 300_000
    repeat_interval: int = 4 * 3_600_000
    mute_intervals: tuple[TimeInterval, ...] = ()
    active_intervals: tuple[TimeInterval, ...] = ()
    escalation: Escalation | None = None
    children: tuple[Node, ...] = field(default=(), repr=False)

    def match(self, labels: Labels) -> list[Node]:
        """Return the deepest routes that match, in the order of the file."""
        if not matches(self.matchers, labels):
            return []
        nodes: list[Node] = []
        for child in self.children:
            matching = child.match(labels)
            nodes += matching
            if matching and not child.continues:
                break
        return nodes or [self]

    def group_of(self, labels: Labels) -> GroupIdentity:
        names = labels if ALL_LABELS in self.group_by else self.group_by
        if INCIDENT_LABEL in names and INCIDENT_LABEL not in labels:  # the id then has its usual label
            names = (*names, "incident")
        group_labels = {name: labels[name] for name in sorted(names) if name in labels}
        group_id = fingerprint({"receiver": self.receiver, "route": self.key, "labels": fingerprint(group_labels)})
        return GroupIdentity(group_id, self.receiver, self.key, group_labels)

    def muted_by(self, now: int) -> tuple[str, ...]:
        """Return the names of the mute intervals that contain an instant, and of the active ones if none does."""
        names = tuple(interval.name for interval in self.mute_intervals if interval.contains(now))
        if any(interval.contains(now) for interval in self.active_intervals):
            return names
        return names + tuple(interval.name for interval in self.active_intervals)


def build_tree(file: AlertmanagerFile) -> Node:
    return _build(file.route, Node(), file.intervals_by_name, Counter())


def _build(route: Route, parent: Node, intervals: Mapping[str, TimeInterval], seen: Counter[tuple[str, str]]) -> Node:
    matchers = route.all_matchers
    key = f"{parent.key}/{format_matchers(matchers)}".removeprefix("/")
    node = replace(
        parent,
        key=key,
        matchers=matchers,
        continues=route.continue_,
        labels={**parent.labels, **route.labels},
        mute_intervals=tuple(intervals[name] for name in route.mute_time_intervals),
        active_intervals=tuple(intervals[name] for name in route.active_time_intervals),
        **{name: getattr(route, name) for name in _INHERITED if getattr(route, name) not in (None, "")},
    )
    children = tuple(_build(child, node, intervals, seen) for child in route.routes)
    # Routes with the same matchers and receiver can differ in their timers or time intervals.
    twins = seen[key, node.receiver]
    seen[key, node.receiver] += 1
    return replace(node, key=f"{key}[{twins}]" if twins else key, children=children)


def subscription_node(receiver: str, root: Node) -> Node:
    """Return the node for a receiver from the API, which has one group per incident and the timers of the root."""
    return replace(root, key=_SUBSCRIPTION, receiver=receiver, group_by=(INCIDENT_LABEL,), labels={}, children=())


def escalation_node(escalation: Escalation, root: Node) -> Node:
    """Return the node for an escalation. All escalations to a receiver share one group per incident."""
    return Node(
        key=_ESCALATION,
        receiver=escalation.receiver,
        matchers=escalation.matchers,
        group_by=(INCIDENT_LABEL,),
        labels=root.labels,
        group_wait=0,
        group_interval=root.group_interval,
        repeat_interval=root.repeat_interval,
        escalation=escalation,
    )

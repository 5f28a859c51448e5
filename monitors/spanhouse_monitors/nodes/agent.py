"""What the store knows about an agent."""

import re
from dataclasses import dataclass

type Capabilities = frozenset[str]
"""The types of checks that an agent can run, and whether it may get `secrets`."""

OLDEST_AGENT = "0.6"
"""The first release whose agent knows all keys of checks, and reports its state."""

_MISSED_REPORTS = 3
# A report is inserted and then read into the registry. With short intervals, that takes longer than three of them.
_MAX_DELAY = 30_000


def parse_capabilities(text: str, version: str) -> Capabilities:
    """Return the capabilities that an agent names, or none if it is too old to get checks.

    version: may be unknown, because a proxy can replace the header and a privacy rule can drop the attribute. The
    names then suffice: every agent that has some knows all keys of these checks.
    """
    release = _parse_release(version)
    if release and release < _parse_release(OLDEST_AGENT):
        return frozenset()
    return frozenset(filter(None, text.split(",")))


def _parse_release(version: str) -> tuple[int, ...]:
    match = re.match(r"([0-9]{1,9})\.([0-9]{1,9})", version)
    return tuple(map(int, match.groups())) if match else ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Agent:
    """An agent, according to its last report. Times are unix milliseconds.

    address: at which other agents reach it; may be empty. interval: between its reports. collector: the URL that it
    sends to. checks_version: of its assignment. has_stopped: whether it was shut down, and so ended its series.
    """

    id: str
    location: str
    last_report: int
    host_name: str = ""
    region: str = ""
    zone: str = ""
    environment: str = ""
    coordinates: tuple[float, float] | None = None  # latitude and longitude
    address: str = ""
    os: str = ""
    version: str = ""
    capabilities: Capabilities = frozenset()
    interval: int = 30_000
    collector: str = ""
    checks_version: str = ""
    has_stopped: bool = False

    @property
    def name(self) -> str:
        return self.host_name or self.id

    @property
    def silent_from(self) -> int:
        """The time from which the agent counts as not reporting, unless another report arrives."""
        return self.last_report + max(_MISSED_REPORTS * self.interval, self.interval + _MAX_DELAY)

    def is_live(self, now: int) -> bool:
        return not self.has_stopped and now < self.silent_from

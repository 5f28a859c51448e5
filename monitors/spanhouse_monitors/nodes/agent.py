"""What the store knows about an agent."""

from dataclasses import dataclass

type Capabilities = frozenset[str] | None
"""The types and features of checks that an agent can run; None if its release does not report them."""

_MISSED_REPORTS = 3
# A report is inserted and then read into the registry. With short intervals, that takes longer than three of them.
_MAX_DELAY = 30_000


def parse_capabilities(text: str) -> Capabilities:
    return frozenset(filter(None, text.split(","))) or None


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
    coordinates: tuple[float, float] | None = None  # latitude and longitude
    address: str = ""
    os: str = ""
    version: str = ""
    capabilities: Capabilities = None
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

"""What is sent to the upstream tier, and where."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.upstream.grouping import DEFAULT_ATTRIBUTES


class Noise(NamedTuple):
    """The noise of a metric. bound: most that one host adds in a minute."""

    epsilon: float
    bound: float


@dataclass(frozen=True, slots=True, kw_only=True)
class UpstreamOptions:
    """The options `upstream…` of the server.

    collectors: URLs of OTLP/HTTP, in the order in which they are tried. link: URL of the web UI of this instance.
    sender: id that the members of a group share. Without it, the store gets a random one.
    withholds: whether groups with fewer than `min_nodes` contributors are not sent. noise: by name of the metric.
    interval: milliseconds that a histogram covers. attributes: by which histograms are grouped, besides their place.
    """

    collectors: Sequence[str]
    metrics: Sequence[str]
    min_nodes: int
    key_file: Path | None = None
    tenant: str = DEFAULT_TENANT
    link: str = ""
    sender: str = ""
    withholds: bool = False
    noise: Mapping[str, Noise] = field(default_factory=dict)
    interval: int = MINUTE_MS
    attributes: frozenset[str] = DEFAULT_ATTRIBUTES

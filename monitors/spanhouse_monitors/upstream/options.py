"""What is sent to the upstream tier, and where."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from spanhouse_storage.tenant import DEFAULT_TENANT


@dataclass(frozen=True, slots=True, kw_only=True)
class UpstreamOptions:
    """The options `upstream…` of the server.

    collectors: URLs of OTLP/HTTP, in the order in which they are tried. link: URL of the web UI of this instance.
    sender: id that the members of a group share. Without it, the store gets a random one.
    """

    collectors: Sequence[str]
    metrics: Sequence[str]
    min_nodes: int
    key_file: Path | None = None
    tenant: str = DEFAULT_TENANT
    link: str = ""
    sender: str = ""

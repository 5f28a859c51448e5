"""The members of baggage that a request must not carry: those that the privacy rules change, if its host is public."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from urllib.parse import urlsplit

from opentelemetry.baggage import get_all

from spanhouse_instrumentation.privacy.censor import Censor, OpenCensor

_PRIVATE_DOMAINS = "localhost,local,localdomain,internal,lan,home.arpa,svc,consul"


@dataclass(slots=True)
class BaggagePolicy:
    """private_hosts: further domains and networks that get all baggage."""

    censor: Censor = field(default_factory=OpenCensor)
    private_hosts: tuple[str, ...] = ()

    def find_withheld(self, url: str) -> list[str]:
        """Return the names of the current members that must not go to a URL. An empty URL counts as public."""
        members = get_all()
        names = [name for name, value in members.items() if self.censor.attribute(name, value) != value]
        return [] if not names or self._is_private(url) else names

    def _is_private(self, url: str) -> bool:
        from spanhouse_instrumentation.export.proxies import matches_no_proxy  # imports `urllib.request`

        if matches_no_proxy(url, ",".join((_PRIVATE_DOMAINS, *self.private_hosts))):
            return True
        host = ""
        with suppress(ValueError):
            host = urlsplit(url).hostname or ""
            return not ip_address(host).is_global
        return bool(host) and "." not in host


baggage_policy = BaggagePolicy()

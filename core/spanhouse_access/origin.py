"""Where a request comes from: its client behind proxies, and the web page that has sent it."""

import logging
import re
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import IPv4Address, IPv6Address, ip_address
from urllib.parse import urlsplit

from starlette.datastructures import Headers

from spanhouse_access.config import AccessConfig

logger = logging.getLogger("spanhouse")

_ADDRESS_WITH_PORT = re.compile(r"\[(.*)\](?::\d+)?|([\d.]+):\d+")
_DEFAULT_PORT = re.compile(r":(80|443)$")


@dataclass(frozen=True, slots=True)
class Origin:
    """The connection and the headers of a request.

    peer: IP address of the other end, or None for a Unix socket. certificate: common name of a verified client
    certificate.
    """

    config: AccessConfig
    headers: Headers
    peer: str | None
    is_tls: bool = False
    certificate: str | None = None
    http_version: str = "1.1"

    @property
    def is_from_proxy(self) -> bool:
        """Whether the peer is a trusted proxy."""
        return self._is_trusted(self.peer or "")

    @property
    def is_from_loopback(self) -> bool:
        """Whether the peer is on this machine and does not say that it forwards the request."""
        return not self._is_forwarded and (self.peer is None or _is_loopback(self.peer))

    @property
    def address(self) -> str:
        """The client's address: the last one in X-Forwarded-For that is not a trusted proxy, or the peer's."""
        address = _parse_address(self.peer or "")
        for text in reversed(",".join(self.headers.getlist("x-forwarded-for")).split(",")):
            if not self._is_trusted(str(address)) or (previous := _parse_address(text.strip())) is None:
                break
            address = previous
        return str(address or "")

    @property
    def is_https(self) -> bool:
        """Whether the client uses https, to this server or to a proxy."""
        scheme = self.proxy_header("x-forwarded-proto").partition(",")[0].strip().lower()
        public_url = urlsplit(self.config.public_url or "")
        return self.is_tls or scheme == "https" or (public_url.scheme == "https" and self._names(public_url.netloc))

    @property
    def is_encrypted(self) -> bool:
        """Whether no network carries the request as plain text, as far as this server can tell."""
        return self.is_https or self.is_from_loopback

    @property
    def host(self) -> str:
        """The name and port under which the client has addressed this server."""
        forwarded = self.proxy_header("x-forwarded-host").partition(",")[0].strip()
        return (forwarded or self.headers.get("host", "")).lower()

    @property
    def is_from_foreign_page(self) -> bool:
        """Whether a browser has sent the request for a page of another origin."""
        if site := self.headers.get("sec-fetch-site"):
            return site not in ("same-origin", "none")
        # Browsers send Sec-Fetch-Site only over https and to localhost.
        if (origin := self.headers.get("origin")) is None:
            return False
        public_url = urlsplit((self.config.public_url or "").lower())
        scheme, _, host = origin.lower().partition("://")
        return not host or not (self._names(host) or (scheme, host) == public_url[:2])

    @property
    def why_not_local(self) -> str | None:
        """Why the request does not count as one of the user of this machine, or None if it does."""
        if self._is_forwarded:
            return "the request came through a proxy"
        if self.http_version == "1.0":  # nginx uses it by default, adds no header, and rewrites Host
            return "the request has the version HTTP/1.0, as if it came through a proxy"
        if self.is_from_foreign_page:
            return "the request came from a web page of another origin"
        if not self.is_from_loopback:
            return "the request came from another machine, or from outside of the container"
        # Any other name could be that of a proxy, or of a web page that has pointed it to this machine.
        if self.peer is not None and not _names_this_machine(self.host):
            return "the request does not name this server as localhost or by a loopback address"
        # A browser names the address of its page, also if a proxy then rewrites Host.
        page_host = self.headers.get("origin", "").lower().partition("://")[2]
        if page_host and not _names_this_machine(page_host):
            return "the request came through a proxy, from a page that is not on localhost"
        return None

    def proxy_header(self, name: str) -> str:
        """Return all values of a header that only trusted proxies may set, or "" if another peer has sent it."""
        value = ",".join(self.headers.getlist(name))
        if value and not self.is_from_proxy:
            _warn_once(name, self.peer)
            return ""
        return value

    @property
    def _is_forwarded(self) -> bool:
        return any(name in ("forwarded", "x-real-ip") or name.startswith("x-forwarded-") for name in self.headers)

    def _names(self, host: str) -> bool:
        return _DEFAULT_PORT.sub("", host.lower()) == _DEFAULT_PORT.sub("", self.host)

    def _is_trusted(self, text: str) -> bool:
        address = _parse_address(text)
        return address is not None and any(address in network for network in self.config.trusted_proxies)


@lru_cache(maxsize=1000)
def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address. Some proxies add a port."""
    if match := _ADDRESS_WITH_PORT.fullmatch(text):
        text = match[1] or match[2] or ""
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address


def _names_this_machine(host: str) -> bool:
    """Return whether a host, which may have a port, is localhost or a loopback address."""
    name = host[1:].partition("]")[0] if host.startswith("[") else host.partition(":")[0]
    return f".{name}".endswith(".localhost") or _is_loopback(name)


def _is_loopback(text: str) -> bool:
    # Clients that connect to 0.0.0.0, which a server may print as its address, reach their own machine.
    address = _parse_address(text)
    return address is not None and (address.is_loopback or address.is_unspecified)


@lru_cache(maxsize=100)
def _warn_once(header: str, peer: str | None) -> None:
    logger.warning("ignored the header %s from %s, which is not in trusted_proxies", header, peer)

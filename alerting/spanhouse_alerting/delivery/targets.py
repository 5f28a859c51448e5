"""The addresses that receivers from the API may call. The agent, a separate distribution, has the same syntax."""

import re
import socket
import unicodedata
from collections.abc import Sequence
from fnmatch import fnmatchcase
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network

_NAME_PATTERN = re.compile(r"(?=.*[a-z*])[a-z0-9_*-]+(\.[a-z0-9_*-]+)*")
_DIGITS_AND_STARS = re.compile(r"\d[\d.*]*")
# Clouds serve credentials at link-local addresses. EC2, Alibaba Cloud and Azure also use the last three.
_METADATA = tuple(
    map(ip_network, ("169.254.0.0/16", "fe80::/10", "fd00:ec2::/32", "100.100.100.200/32", "168.63.129.16/32"))
)
_NAT64 = IPv6Network("64:ff9b::/96")


class ForbiddenTarget(Exception):
    """Raised for a host that has no allowed address. The message does not reveal what its name resolves to."""

    def __init__(self, host: str) -> None:
        super().__init__(f"the option receiver_targets does not allow the address of {host}")


class Targets:
    """The option `receiver_targets`: networks, addresses and host names with wildcards. Raises ValueError.

    allows_private: whether an empty list also allows loopback and private networks, and not only the internet.
    """

    def __init__(self, entries: Sequence[str] = (), *, allows_private: bool = False) -> None:
        self._allows_private = allows_private
        self._networks: list[IPv4Network | IPv6Network] = []
        self._names: list[str] = []
        for entry in entries:
            try:
                self._networks.append(ip_network(entry.strip("[]"), strict=False))
            except ValueError:
                name = _ascii_name(entry).removesuffix(".")
                if not _NAME_PATTERN.fullmatch(name) or _DIGITS_AND_STARS.fullmatch(name):
                    raise ValueError(f"{entry!r} is not an address, a network or a host name") from None
                self._names.append(name)

    def check(self, host: str) -> None:
        """Raise ForbiddenTarget if it is clear without a resolver that a host is not allowed."""
        try:
            is_possible = self._allows(host, ip_address(host))
        except ValueError:
            is_possible = bool(self._networks) or not self._names or self._lists_name(host)
        if not is_possible:
            raise ForbiddenTarget(host)

    def resolve(self, host: str) -> list[str]:
        """Return the allowed addresses of a host. Connect to these, because its name may resolve to others next time.

        Raises ForbiddenTarget and OSError.
        """
        self.check(host)
        results = socket.getaddrinfo(_ascii_name(host), None, type=socket.SOCK_STREAM)
        addresses = dict.fromkeys(str(address[0]) for *_, address in results)
        if allowed := [address for address in addresses if self._allows(host, ip_address(address))]:
            return allowed
        raise ForbiddenTarget(host)

    def _allows(self, host: str, address: IPv4Address | IPv6Address) -> bool:
        if isinstance(address, IPv6Address) and (address.ipv4_mapped or address in _NAT64):
            address = IPv4Address(address.packed[-4:])
        networks = [network for network in self._networks if address in network]
        for metadata in _METADATA:
            if address in metadata:  # A wider network such as 0.0.0.0/0 does not count as listing it.
                return any(network.prefixlen >= metadata.prefixlen for network in networks)
        if self._networks or self._names:
            return bool(networks) or self._lists_name(host)
        return self._allows_private or _is_public(address)

    def _lists_name(self, host: str) -> bool:
        return any(fnmatchcase(_ascii_name(host).removesuffix("."), name) for name in self._names)


def _is_public(address: IPv4Address | IPv6Address) -> bool:
    if isinstance(address, IPv6Address) and (address.is_site_local or address.sixtofour):
        return False
    return address.is_global and not (address.is_reserved or address.is_multicast)


def _ascii_name(host: str) -> str:
    """Return a host name as DNS has it. Python's codec `idna` is outdated: it turns straße into another name."""
    labels = unicodedata.normalize("NFKC", host).lower().replace("\N{IDEOGRAPHIC FULL STOP}", ".").split(".")
    return ".".join(label if label.isascii() else f"xn--{label.encode('punycode').decode()}" for label in labels)

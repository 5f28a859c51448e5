"""Host names and addresses, and which of them the agent may check."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Sequence
from fnmatch import fnmatchcase
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import TypeAlias

Address: TypeAlias = IPv4Address | IPv6Address

_NAME_PATTERN = re.compile(r"(?=.*[a-z*])[a-z0-9_*-]+(\.[a-z0-9_*-]+)*")
_DIGITS_AND_STARS = re.compile(r"\d[\d.*]*")
_AZURE = IPv4Network("168.63.129.16/32")  # also the name server of its machines
# Clouds serve credentials at link-local addresses, and at those of EC2, Alibaba Cloud and Azure.
_METADATA = (*map(ip_network, ("169.254.0.0/16", "fe80::/10", "fd00:ec2::/32", "100.100.100.200/32")), _AZURE)
_NAT64 = IPv6Network("64:ff9b::/96")


class Targets:
    """The option `targets`: networks, addresses and host names with wildcards. An empty list allows all of them."""

    def __init__(self, entries: Sequence[str]) -> None:
        self._networks: list[IPv4Network | IPv6Network] = []
        self._names: list[str] = []
        for entry in entries:
            try:
                self._networks.append(ip_network(entry.strip().strip("[]"), strict=False))
            except ValueError:
                name = ascii_name(entry.strip()).removesuffix(".")
                if not _NAME_PATTERN.fullmatch(name) or _DIGITS_AND_STARS.fullmatch(name):
                    raise ValueError(
                        f"{entry!r} is not an address, a network such as 10.0.0.0/8, or a host name such as *.example"
                    ) from None
                self._names.append(name)

    def may_resolve(self, host: str) -> bool:
        """Return whether any address of this host could be allowed."""
        return bool(self._networks) or self.allows_name(host)

    def allows(self, host: str, address: Address, *, is_name_server: bool = False) -> bool:
        address = _unwrap(address)
        networks = [network for network in self._networks if address in network]
        for metadata in _METADATA:
            if address in metadata and not (is_name_server and metadata is _AZURE):
                # A wider network such as 0.0.0.0/0 does not count as listing it.
                return any(network.prefixlen >= metadata.prefixlen for network in networks)
        return bool(networks) or self.allows_name(host)

    def allows_name(self, host: str) -> bool:
        if not self._names:
            return not self._networks
        return any(fnmatchcase(host.removesuffix("."), name) for name in self._names)


def parse_address(host: str) -> Address | None:
    try:
        return ip_address(host)
    except ValueError:
        return None


def ascii_name(host: str) -> str:
    """Return a host name as DNS has it. Python's codec `idna` is outdated: it turns straße into another name."""
    labels = unicodedata.normalize("NFKC", host).lower().replace("\N{IDEOGRAPHIC FULL STOP}", ".").split(".")
    return ".".join(label if label.isascii() else f"xn--{label.encode('punycode').decode()}" for label in labels)


def _unwrap(address: Address) -> Address:
    """Return the IPv4 address that an IPv6 address stands for, if there is one."""
    if isinstance(address, IPv6Address) and (address.ipv4_mapped or address in _NAT64):
        return IPv4Address(address.packed[-4:])
    return address

"""Addresses that a server listens on, written as `HOST:PORT` or `unix:PATH`."""

import ipaddress
import os
import re
from dataclasses import dataclass
from pathlib import Path

from spanhouse_runtime.loopback import is_loopback

_ADDRESS = re.compile(r"(?:\[(?P<ipv6>[0-9a-fA-F:.]+)\]|(?P<host>[A-Za-z0-9._-]+)):(?P<port>[0-9]{1,5})")
_UNIX = "unix:"
# The path of a socket can contain commas and spaces, so they separate only if an address follows.
_SEPARATOR = re.compile(r"[,\s]+(?=unix:|[^,\s/]*:[0-9]+(?:[,\s]|$))")
_INCOMPLETE_END = re.compile(r",\s*(?:[0-9.]*|localhost)$")
_MAX_UNIX_PATH_BYTES = 107  # sockaddr_un on Linux, without the terminating zero


@dataclass(frozen=True, slots=True)
class Address:
    """A TCP address. The host is a name or an IP address without brackets; port 0 means any free port."""

    host: str
    port: int

    @classmethod
    def parse(cls, text: str) -> Address:
        """Parse a TCP address such as `localhost:4317` or `[::1]:4317`. Raises ValueError for other text."""
        match = _ADDRESS.fullmatch(text.strip())
        if match is None or int(match["port"]) > 65535:
            raise ValueError("not an address")
        if match["ipv6"]:
            ipaddress.IPv6Address(match["ipv6"])
        return cls(match["ipv6"] or match["host"], int(match["port"]))

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        return is_loopback(self.host)

    @property
    def reachable(self) -> Address:
        """The address that programs on this machine connect to, also if the server listens on all interfaces."""
        return Address({"0.0.0.0": "127.0.0.1", "::": "::1"}.get(self.host, self.host), self.port)  # noqa: S104


@dataclass(frozen=True, slots=True)
class UnixAddress:
    """The address of a Unix domain socket, which is an absolute path."""

    path: Path

    @classmethod
    def parse(cls, text: str) -> UnixAddress:
        """Parse an address such as `unix:/run/otlp.sock` or `unix:~/otlp.sock`. Raises ValueError for other text."""
        path = text.strip().removeprefix(_UNIX)
        path = path.removeprefix("//") if path.startswith("///") else path  # unix:///run/otlp.sock
        if not text.strip().startswith(_UNIX) or not path or path.startswith("//") or path.endswith("/"):
            raise ValueError("not the address of a Unix socket")
        absolute = Path(path).expanduser().absolute()
        if len(os.fsencode(absolute)) > _MAX_UNIX_PATH_BYTES:
            raise ValueError("too long")
        return cls(absolute)

    def __str__(self) -> str:
        return f"{_UNIX}{self.path}"

    @property
    def is_loopback(self) -> bool:
        return True


def parse_address(text: str) -> Address | UnixAddress:
    """Parse the address of a TCP port or a Unix socket. Raises ValueError for other text."""
    return UnixAddress.parse(text) if text.strip().startswith(_UNIX) else Address.parse(text)


class Addresses(tuple[Address | UnixAddress, ...]):
    """One or more addresses of a receiver, those that reach the most senders first."""

    __slots__ = ()

    @classmethod
    def parse(cls, text: str) -> Addresses:
        """Parse addresses that are separated by commas. Raises ValueError for other text."""
        if _INCOMPLETE_END.search(text):  # it would become a part of a socket's path
            raise ValueError(f"the end of {text!r} is not an address; expected HOST:PORT or unix:PATH after the comma")
        addresses = list(map(parse_address, _SEPARATOR.split(text.strip())))
        # A socket for all IPv6 addresses takes those of IPv4 too, so a second one could not be opened.
        ports = [address.port for address in addresses if isinstance(address, Address) and address.host == "::"]
        covered = {Address("0.0.0.0", port) for port in ports if port}  # noqa: S104
        addresses = [address for address in addresses if address not in covered]
        return cls(sorted(addresses, key=lambda address: (address.is_loopback, isinstance(address, UnixAddress))))

    def __str__(self) -> str:
        return ",".join(map(str, self))

    @property
    def main(self) -> Address | UnixAddress:
        """The address that commands use, and that the web UI shows."""
        return self[0]

"""The host names by which clients can reach this server."""

import ipaddress
import os
import re
import socket
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path

_HOSTS_FILE = Path("/etc/hosts")
_RESOLVER_FILE = Path("/etc/resolv.conf")
# Top-level domains that nobody can register: reserved ones, and those of local networks (RFC 6762, appendix G).
_LOCAL_DOMAINS = frozenset(
    ("arpa", "consul", "corp", "home", "internal", "intranet", "lan", "local", "localhost", "private", "svc", "test")
)


class HostNames:
    """The host names that clients may use for this server: its own names, and those of its local network.

    Other public DNS names are not included, because anybody can point them to this server.

    names: additional names of this server; `*.example.com` includes all subdomains.
    """

    def __init__(self, names: Iterable[str]) -> None:
        names = [name.lower() for name in names]
        self._names = {socket.gethostname().lower(), *names}
        self._suffixes = (*(name[1:] for name in names if name.startswith("*.")), *_cluster_suffixes())

    def __contains__(self, name: str) -> bool:
        name = name.lower().rstrip(".")
        domain = name.rpartition(".")[2]
        return (
            domain == name  # without a dot: a container, a service, a machine in the local network
            or domain in _LOCAL_DOMAINS
            or _is_ip_address(name)
            or name in self._names
            or name.endswith(self._suffixes)
            or name in _read_hosts_file(_HOSTS_FILE, _HOSTS_FILE.stat().st_mtime_ns if _HOSTS_FILE.exists() else 0)
        )


@lru_cache(maxsize=100)
def _is_ip_address(name: str) -> bool:
    try:
        ipaddress.ip_address(name.strip("[]").partition("%")[0])
    except ValueError:
        return False
    return True


@lru_cache(maxsize=1)
def _read_hosts_file(path: Path, modified_at: int) -> frozenset[str]:
    """Return the names in a file like /etc/hosts. modified_at: makes the cache notice changes, 0 without a file."""
    if not modified_at:
        return frozenset()
    lines = (line.partition("#")[0].split() for line in path.read_text("utf-8", "replace").lower().splitlines())
    return frozenset(name for line in lines for name in line[1:])


def _cluster_suffixes() -> list[str]:
    """Return the endings of Service host names in the Kubernetes cluster that this process runs in.

    The list is empty outside of Kubernetes. Pods use `NAME.NAMESPACE`, through the search domain
    `NAMESPACE.svc.CLUSTER`. Sidecars of service meshes connect from loopback with these names.
    """
    if "KUBERNETES_SERVICE_HOST" not in os.environ or not _RESOLVER_FILE.exists():
        return []
    search = re.search(r"^search\s+(\S+)\.svc\.(\S+)", _RESOLVER_FILE.read_text("utf-8", "replace"), re.MULTILINE)
    return [f".{search[1]}", f".svc.{search[2]}"] if search else []

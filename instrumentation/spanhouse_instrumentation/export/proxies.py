"""The rule for which requests bypass a proxy. `spanhouse_client` has a copy, so use only the standard library."""

from contextlib import suppress
from ipaddress import ip_address, ip_network
from urllib.parse import urlsplit
from urllib.request import getproxies_environment

# With these addresses, a proxy would reach its own machine.
_THIS_MACHINE = "localhost,127.0.0.0/8,::1,::ffff:127.0.0.0/104,0.0.0.0,::"


def is_direct(url: str) -> bool:
    """Return whether a URL names this machine, or a host in the variable `no_proxy`."""
    return matches_no_proxy(url, f"{_THIS_MACHINE},{getproxies_environment().get('no', '')}")


def matches_no_proxy(url: str, no_proxy: str) -> bool:
    """Return whether an entry covers a URL. It is `*`, a network, or a domain or IP address with an optional port."""
    with suppress(ValueError):  # the client reports an invalid URL
        parts = urlsplit(url if "://" in url else f"//{url}")
        port = parts.port or (443 if parts.scheme == "https" else 80)
        return any(_matches(entry, parts.hostname or "", port) for entry in no_proxy.lower().replace(",", " ").split())
    return False


def _matches(entry: str, host: str, port: int) -> bool:
    for name in (entry, entry.removesuffix(f":{port}")):
        with suppress(ValueError):
            return ip_address(host) in ip_network(name.strip("[]"), strict=False)
    return name == "*" or f".{host.rstrip('.')}".endswith(f".{name.strip('*.')}")

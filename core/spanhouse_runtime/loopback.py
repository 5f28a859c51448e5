"""Recognition of hosts that only programs on this machine can reach."""

from ipaddress import ip_address


def is_loopback(host: str | None) -> bool:
    """Accept IP addresses, also in the brackets of a URL. `localhost` is the only name that counts."""
    try:
        return ip_address((host or "").strip("[]")).is_loopback
    except ValueError:
        return host == "localhost"

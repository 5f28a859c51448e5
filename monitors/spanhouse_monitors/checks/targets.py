"""Targets of checks. Each function returns the form that agents expect, or raises ValueError.

Messages do not quote the target, because it may contain a password.
"""

import ipaddress
import re
from urllib.parse import urlsplit

_HOST_NAME = re.compile(rb"[A-Za-z0-9_][A-Za-z0-9_.-]{0,253}")
_CLASSLESS_REVERSE_NAME = re.compile(r"[0-9][0-9./]{0,30}\.in-addr\.arpa\.?", re.IGNORECASE)
_TOPIC = re.compile(r"[A-Za-z0-9._-]{1,249}")


def parse_url(text: str) -> str:
    text = text.strip()
    if not text.lower().startswith(("http://", "https://")):
        raise ValueError("a URL must begin with http:// or https://")
    if not text.isprintable() or " " in text:
        raise ValueError("a URL cannot contain spaces or control characters; write a space as %20")
    try:
        address = urlsplit(text).netloc.rpartition("@")[2]
    except ValueError:
        raise ValueError("the host of the URL is invalid; write an IPv6 address as [2001:db8::1]") from None
    parse_address(address, default_port=80)
    return text


def parse_step_url(text: str) -> str:
    """Return a URL that may be relative, and may refer to values."""
    text = text.strip()
    if "${" in re.sub(r"\$\{\w+\}", "", text, flags=re.ASCII):
        raise ValueError("a URL can only refer to values of earlier steps, as in ${id}")
    if text.startswith("//") or not re.match(r"$|[/?]|\$\{|https?://", text, re.IGNORECASE):
        raise ValueError("expected a path that begins with /, a URL with http:// or https://, or ${NAME}")
    is_literal = text.lower().startswith("http") and not has_variable_host(text)
    parse_url(text if is_literal else f"http://host/{text}")
    return text


def has_variable_host(step_url: str) -> bool:
    return re.match(r"(\w+://[^/?#]*)?\$\{", step_url) is not None


def parse_proxy(text: str) -> str:
    """Return `http://HOST:PORT`, optionally with a user and a password."""
    if not re.fullmatch(r"http://[^/?#]+:[0-9]+/?", text := text.strip()):
        raise ValueError("expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT; percent-encode / ? and #")
    return parse_url(text)


def parse_service(text: str) -> str:
    """Return `HOST:PORT` or `HOST:PORT/SERVICE`."""
    address, _, service = text.strip().partition("/")
    if not re.fullmatch(r"([\w.-][\w./-]{0,248})?", service):
        raise ValueError("expected HOST:PORT or HOST:PORT/SERVICE, without scheme")
    return f"{parse_address(address)}/{service}".removesuffix("/")


def parse_host(text: str) -> str:
    """Return a host name or an IP address without brackets."""
    host = text.strip()
    host = host[1:-1] if host.startswith("[") and host.endswith("]") else host
    try:
        if is_address(host):
            return str(ipaddress.ip_address(host))
        if _HOST_NAME.fullmatch(host.encode("idna")):
            return host
    except ValueError:
        pass
    raise ValueError("expected a host name or an IP address, without scheme, port or path")


def parse_dns_name(text: str) -> str:
    """Return a host, or a name that only DNS has: the root, a wildcard, or a classless reverse name (RFC 2317)."""
    name = text.strip()
    if name.startswith("*."):
        parse_host(name.replace("*", "_", 1))
        return name
    return name if name == "." or _CLASSLESS_REVERSE_NAME.fullmatch(name) else parse_host(name)


def is_address(host: str) -> bool:
    return ":" in host or host.replace(".", "").isdecimal()


def parse_address(text: str, default_port: int | None = None) -> str:
    """Return `HOST:PORT`, with an IPv6 address in brackets."""
    text = text.strip()
    if "/" in text or "@" in text:
        raise ValueError("expected HOST:PORT, without scheme, user or path")
    if "," in text:
        raise ValueError("expected one HOST:PORT, not a list")
    if text.count(":") > 1 and not text.startswith("["):
        raise ValueError("write an IPv6 address in brackets, such as [2001:db8::1]:443")
    host, separator, port = text.rpartition(":")
    if not separator or text.endswith("]"):
        if default_port is None:
            raise ValueError("the port is missing: expected HOST:PORT")
        host, port = text, str(default_port)
    try:
        host = parse_host(host)
    except ValueError:
        raise ValueError("the host is neither a host name nor an IP address") from None
    return join_address(host, parse_port(port))


def parse_port(text: str) -> int:
    if not re.fullmatch("[0-9]{1,5}", text) or not 0 < int(text) < 65536:
        raise ValueError("the port must be a number from 1 to 65535")
    return int(text)


def parse_topic(text: str) -> str:
    """Return `HOST:PORT/TOPIC`."""
    address, _, topic = text.strip().partition("/")
    if not _TOPIC.fullmatch(topic):
        raise ValueError("expected HOST:PORT/TOPIC, without scheme; a topic has letters, digits and . _ -")
    return f"{parse_address(address, default_port=9092)}/{topic}"


def join_address(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"

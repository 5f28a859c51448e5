"""Types of the options of access control."""

import re
from ipaddress import IPv4Network, IPv6Network, ip_network
from urllib.parse import urlsplit

from spanhouse_server.configuration.address import Address
from spanhouse_server.configuration.option_types import HTTP_URL, OptionType

type GroupRoles = tuple[tuple[str, tuple[str, ...]], ...]
type Networks = tuple[IPv4Network | IPv6Network, ...]

_WORD = r"""[^\s,="']+"""
_GROUP_ROLES = re.compile(rf"""("[^"]+"|'[^']+'|{_WORD})=({_WORD}(?:,\s*{_WORD})*)(?:[\s,]+|$)""")
# These characters need no escaping in URLs, HTML and the names of cookies.
_PATH_PREFIX = re.compile(r"(/(?!\.\.?(/|$))[A-Za-z0-9._~-]+)*")
_HEADER_NAME = re.compile(r"[A-Za-z0-9_-]+")


def _parse_group_roles(text: str) -> GroupRoles:
    from spanhouse_access.roles import Grants  # its package imports the ClickHouse driver

    roles: dict[str, list[str]] = {}
    text, position = text.strip(), 0
    while position < len(text):
        if not (entry := _GROUP_ROLES.match(text, position)):
            raise ValueError("not GROUP=ROLE")
        group = entry[1][1:-1] if entry[1][0] in "\"'" else entry[1]
        roles.setdefault(group, []).extend(entry[2].split(","))
        position = entry.end()
    return tuple((group, tuple(Grants.parse(texts).texts)) for group, texts in roles.items())


def _format_group_roles(group_roles: GroupRoles) -> str:
    def quote(group: str) -> str:
        return group if re.fullmatch(_WORD, group) else f"'{group}'" if '"' in group else f'"{group}"'

    return " ".join(f"{quote(group)}={','.join(roles)}" for group, roles in group_roles)


def _parse_header_name(text: str) -> str:
    if not _HEADER_NAME.fullmatch(text.strip()):
        raise ValueError("not the name of a header")
    return text.strip()


def _parse_targets(text: str) -> tuple[str, ...]:
    from spanhouse_alerting.delivery.targets import Targets  # most commands do not need this package

    entries = tuple(text.replace(",", " ").split())
    Targets(entries)
    return entries


def _parse_public_url(text: str) -> str:
    """Return a URL whose scheme and host are as browsers send them in the header `Origin`."""
    url = urlsplit(HTTP_URL.parse(text))
    if not _PATH_PREFIX.fullmatch(url.path):
        raise ValueError("an invalid path")
    return f"{url.scheme}://{url.netloc.lower().removesuffix(':443' if url.scheme == 'https' else ':80')}{url.path}"


def _parse_issuer(text: str) -> str:
    url = urlsplit(HTTP_URL.parse(text))
    if url.scheme != "https" and not Address(url.hostname or "", 0).is_loopback:
        raise ValueError("not encrypted")
    # Providers show this address as well. A slash at the end is part of the name of some issuers.
    return text.strip().removesuffix("/.well-known/openid-configuration")


GROUP_ROLES = OptionType(
    "GROUP=ROLE",
    'GROUP=ROLE[@TENANT][,ROLE…] separated by spaces, such as ops=admin "Shop team"=editor@shop *=viewer@demo. Roles '
    "are viewer, editor, admin and sender. A group with spaces, commas or = needs quotes",
    _parse_group_roles,
    _format_group_roles,
)
NETWORKS = OptionType(
    "NETWORKS",
    "IP addresses or networks separated by commas or spaces, such as 127.0.0.1,10.0.0.0/8; no host names",
    lambda text: tuple(ip_network(part, strict=False) for part in text.replace(",", " ").split()),
    lambda networks: ",".join(map(str, networks)),
)
TARGETS = OptionType(
    "PATTERNS",
    "IP addresses, networks or host names with *, separated by commas or spaces, such as *.slack.com,10.1.0.0/16",
    _parse_targets,
    ",".join,
)
HEADER_NAME = OptionType("HEADER", "the name of an HTTP header, such as X-Forwarded-Email", _parse_header_name)
PUBLIC_URL = OptionType(
    "URL",
    "http[s]://HOST[:PORT][/PATH], such as https://ops.example.org/spanhouse; a path has letters, digits and -._~",
    _parse_public_url,
)
ISSUER = OptionType(
    "URL",
    "https://HOST[:PORT][/PATH], such as https://id.example.org/realms/main; http only on loopback",
    _parse_issuer,
)

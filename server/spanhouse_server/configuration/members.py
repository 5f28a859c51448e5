"""Type of the option that lists the members of a group, such as `eu=https://eu.example:4318 us=https://…`."""

import re

from spanhouse_server.configuration.option_types import HTTP_URL, OptionType

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


def _parse_members(text: str) -> tuple[tuple[str, str], ...]:
    entries = (entry.partition("=") for entry in text.replace(",", " ").split())
    members = tuple((name, HTTP_URL.parse(url)) for name, _, url in entries)
    if not all(_NAME.fullmatch(name) for name, _ in members):
        raise ValueError("not a name")
    if any(len(set(column)) < len(members) for column in zip(*members, strict=True)):
        raise ValueError("a name or URL is repeated")
    return members


MEMBERS = OptionType(
    "MEMBERS",
    "NAME=URL separated by spaces, each name and URL once; such as eu=https://eu.example:4318 "
    "us=https://us.example:4318",
    _parse_members,
    lambda members: " ".join(f"{name}={url}" for name, url in members),
)

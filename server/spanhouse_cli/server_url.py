"""The URL with which a command reaches a Spanhouse on another machine."""

import os
from dataclasses import dataclass
from urllib.parse import urlsplit

from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.sources import TOKEN_VARIABLE

URL_VARIABLE = "SPANHOUSE_URL"


@dataclass(frozen=True, slots=True)
class CommandConfiguration(Configuration):
    """The options of a command. url: the server that it calls, or empty if the other options select one."""

    url: str = ""

    @property
    def names_server(self) -> bool:
        """Whether the user has chosen a server by its address, so that the command must not open a store."""
        return bool(self.url) or self.origins["http"].source == "flag"


def option_variables() -> dict[str, str]:
    """Return the environment without the URL, which is no option of the server."""
    return {name: value for name, value in os.environ.items() if name != URL_VARIABLE}


def parse_url(text: str) -> str:
    """Return a URL without its last slash. Raises ValueError, which does not quote it: it may contain a password."""
    text = text.strip()
    if "@" in text:
        raise ValueError(f"a URL cannot contain credentials; put an API token into {TOKEN_VARIABLE}")
    try:
        parts = urlsplit(text)
        is_valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or not text.isprintable() or any(character in text for character in " ?#"):
        raise ValueError("expected http[s]://HOST[:PORT][/PATH], such as https://spanhouse.example")
    return parts.geturl().rstrip("/")

"""The options of the agent. Flags override environment variables, which override the file."""

# ruff: noqa: RUF009 - `_option` returns a field

from __future__ import annotations

import logging
import socket
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, fields, replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from spanhouse_agent.command import values

PREFIX = "SPANHOUSE_AGENT_"
GOSSIP_KEY = f"{PREFIX}GOSSIP_KEY"  # not an option, because all users of a host can read the arguments of a process

logger = logging.getLogger(__name__)


class CannotStart(Exception):
    """An error that the user has to correct, with a message that says how."""


def _option(default: Any, parse: Callable[[object], Any], metavar: str, description: str) -> Any:
    return field(default=default, metadata={"parse": parse, "metavar": metavar, "description": description})


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """The options of the agent. scrapers: None for all. system_interval, network_interval: None for `interval`."""

    collectors: tuple[str, ...] = _option((), values.urls, "URL", "collectors, in order of preference")
    copies: tuple[tuple[str, ...], ...] = _option((), values.url_lists, "URLS", "another list that gets all data")
    key_file: Path | None = _option(None, values.path, "FILE", "file with the API token or key")
    enrolment_token: str = _option("", values.header_text, "TOKEN", "from the page Hosts, instead of key_file")
    tenant: str = _option("", values.header_text, "NAME", "tenant, unless the token or key is for a single one")
    ca_file: Path | None = _option(None, values.path, "FILE", "authorities of the collectors' certificates")
    tls_cert: Path | None = _option(None, values.path, "FILE", "client certificate")
    tls_key: Path | None = _option(None, values.path, "FILE", "key of the client certificate")
    location: str = _option("", values.text, "NAME", "location; default: the zone, the region or the host name")
    region: str = _option("", values.text, "NAME", "region of this host")
    zone: str = _option("", values.text, "NAME", "zone of this host")
    coordinates: str = _option("", values.coordinates, "LAT,LON", "place on the map, as in --coordinates=-33.9,151.2")
    host_name: str = _option("", values.text, "NAME", "name of this host")
    address: str = _option("", values.text, "HOST", "address at which other agents reach this host")
    interval: float = _option(30.0, values.interval, "DURATION", "time between reports; default: 30s")
    system_interval: float | None = _option(None, values.host_interval, "DURATION", "interval of system metrics")
    network_interval: float | None = _option(None, values.host_interval, "DURATION", "interval of network metrics")
    poll_interval: float | None = _option(None, values.interval, "DURATION", "time between requests for the checks")
    collector_timeout: float = _option(10.0, values.interval, "DURATION", "time to wait for a response; default: 10s")
    scrapers: tuple[str, ...] | None = _option(None, values.names, "NAMES", "host metrics to collect; default: all")
    scrape: Path | None = _option(None, values.path, "FILE", "prometheus.yml with static targets to scrape")
    processes: tuple[str, ...] = _option((), values.names, "NAMES", "programs whose processes are measured")
    host_root: Path = _option(Path("/"), values.path, "DIR", "where a container sees the host's file system")
    targets: tuple[str, ...] = _option((), values.names, "PATTERNS", "the only networks and names to check")
    data_dir: Path = _option(Path(), values.path, "DIR", "directory for the id, the checks and the spool")
    save_checks: bool = _option(True, values.switch, "yes|no", "keep the checks, with their secrets, for a restart")
    spool_size: float = _option(64 << 20, values.size, "SIZE", "limit for undelivered data; default: 64MiB")
    gossip_listen: tuple[str, int] | None = _option(None, values.endpoint, "HOST:PORT", "UDP port; turns gossip on")
    gossip_peers: tuple[tuple[str, int], ...] = _option((), values.endpoints, "HOST:PORT", "agents to contact first")
    gossip_key_file: Path | None = _option(None, values.path, "FILE", "file with the key that all peers share")
    gossip_webhook: str = _option("", values.webhook, "URL", "gets alerts while no server is reachable")


OPTIONS = {option.name: option.metadata for option in fields(Options)}


def flag(name: str) -> str:
    return "--" + name.replace("_", "-")


def read_options(flags: Mapping[str, object], environment: Mapping[str, str], file: Path | None = None) -> Options:
    """Combine the options from all sources, and fill in the defaults. flags: by the name of the option."""
    settings = _read_file(file) if file else {}
    variables = {PREFIX + name.upper(): name for name in OPTIONS}
    for variable, value in environment.items():
        if variable in variables and value:
            settings[variables[variable]] = _parse(variables[variable], value, variable)
        elif variable.startswith(PREFIX) and variable not in (*variables, f"{PREFIX}CONFIG", GOSSIP_KEY):
            # Not an error: Kubernetes sets such variables for a service that is named like the agent.
            logger.warning("%s is ignored: there is no such option%s", variable, _suggest(variable, variables))
    settings |= {name: _parse(name, value, flag(name)) for name, value in flags.items() if value not in (None, "")}
    if "data_dir" not in settings:
        state = _parse("data_dir", environment.get("XDG_STATE_HOME") or "~/.local/state", "data_dir")
        settings["data_dir"] = state / "spanhouse-agent"
    options = Options(**settings)
    host_name = options.host_name or _read_host_name(options.host_root)
    location = options.location or options.zone or options.region or host_name
    return replace(options, host_name=host_name, location=location)


def _read_host_name(root: Path) -> str:
    """Return the name of the host. A container has a name of its own, also in the `/proc` of the host."""
    if root != Path("/"):
        with suppress(OSError, ValueError):
            lines = map(str.strip, (root / "etc/hostname").read_text("utf-8").splitlines())
            if names := [line for line in lines if line and not line.startswith(("#", "localhost"))]:
                return names[0]
    return socket.gethostname()


def read_yaml(file: Path, loader: Any = None) -> object:
    """Return the document in a file. Raises CannotStart."""
    import yaml  # needs memory, and many agents have no file

    try:
        # The default loader keeps all values as text: `location: no` is Norway, and `zone: 010` is not 8.
        return yaml.load(file.read_bytes(), loader or yaml.BaseLoader) or {}  # noqa: S506
    except OSError as error:
        raise CannotStart(f"cannot read {file}: {error.strerror}") from None
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)  # the whole message would quote the line, with its passwords
        place = f"{file}:{mark.line + 1}" if mark else file
        raise CannotStart(f"{place}: invalid YAML: {getattr(error, 'problem', 'it is not UTF-8 text')}") from None


def _read_file(file: Path) -> dict[str, Any]:
    document = read_yaml(file)
    if not isinstance(document, dict):
        raise CannotStart(f"{file}: expected options, such as `collectors: [https://spanhouse.example:4318]`")
    settings = {}
    for name, value in document.items():
        if name not in OPTIONS:
            raise CannotStart(f"{file}: there is no option {name!r}{_suggest(name, OPTIONS)}")
        if value not in ("", "~", "null"):
            setting = _parse(name, value, f"{file}: {name}")
            settings[name] = file.parent / setting if isinstance(setting, Path) else setting
    return settings


def _parse(name: str, value: object, origin: str) -> Any:
    try:
        return OPTIONS[name]["parse"](value)
    except ValueError as error:
        raise CannotStart(f"{origin}: {error}") from None


def _suggest(name: str, known_names: Iterable[str]) -> str:
    return "".join(f"; did you mean {match}?" for match in get_close_matches(name, list(known_names), 1))

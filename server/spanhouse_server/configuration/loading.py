"""Loading of the configuration.

Defaults are overridden by the configuration file, then by environment variables, then by command-line flags.
"""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from importlib.util import find_spec
from itertools import pairwise
from pathlib import Path
from typing import Any

from spanhouse_runtime.resources import Resources, own_resources

from spanhouse_server.configuration import sources
from spanhouse_server.configuration.access_types import ISSUER, PUBLIC_URL
from spanhouse_server.configuration.members import MEMBERS
from spanhouse_server.configuration.option_types import CLICKHOUSE_STORE, HTTP_URL, HTTP_URLS, SECRET
from spanhouse_server.configuration.settings import OPTIONS, Settings
from spanhouse_server.configuration.sizing import reduced_defaults
from spanhouse_server.configuration.sources import CONFIG_VARIABLE, DEFAULT, Origin, Problem
from spanhouse_server.errors import ConfigurationError

_PRECEDENCE = ("default", "file", "environment", "flag")
# Everything before the host of a URL may contain a password, also in an invalid URL.
_CREDENTIALS = re.compile(r"(\w+://)?.*@", re.DOTALL)
RETENTION_ORDER = (
    ("retention_points", "retention_minutes"),
    *pairwise(("retention_spans", "retention_minutes", "retention_hours", "retention_days")),
    ("retention_spans", "retention_important"),
)
_FOLLOW_SPANS = ("retention_important", "retention_minutes", "retention_hours")
_COLD_STORAGE = ("cold_storage_policy", "cold_volume", "cold_after")
_REQUIRED_WITH = (
    *(("tls_cert", "tls_key"), ("tls_key", "tls_cert"), ("tls_client_ca", "tls_cert")),
    *(("member", "members"), ("members", "members_key_file")),
    ("upstream_key_file", "upstream"),
    ("delete_points_by_size", "max_data_size"),
    ("secrets_previous_key_file", "secrets_key_file"),
    *(("proxy_user_header", "trusted_proxies"), ("proxy_groups_header", "proxy_user_header")),
    *(("oidc_issuer", "public_url"), ("oidc_issuer", "oidc_client_id")),
    *(("oidc_client_id", "oidc_issuer"), ("oidc_client_secret_file", "oidc_issuer")),
)


@dataclass(frozen=True, slots=True)
class Configuration:
    """The loaded configuration. origins: where each option was set. file: the configuration file, if there is one."""

    settings: Settings
    origins: Mapping[str, Origin]
    file: Path | None

    def format(self, name: str) -> str:
        """Return the value of an option as text. Passwords and other secrets are hidden."""
        return OPTIONS[name].type.format(getattr(self.settings, name))

    def overrides(self, name: str, other: str) -> bool:
        """Return whether the option `name` takes precedence over the option `other`.

        This is the case if a flag sets it, or a source of higher precedence, such as a variable instead of a file.
        """
        source = self.origins[name].source
        return source == "flag" or _PRECEDENCE.index(source) > _PRECEDENCE.index(self.origins[other].source)


def load(
    flags: Mapping[str, str | None],
    config: Path | None = None,
    environment: Mapping[str, str] | None = None,
    resources: Resources | None = None,
) -> Configuration:
    """Load the configuration from flags, environment variables and a YAML file.

    flags: values by option name, None for flags that are not set. config: path of the file; by default it is taken from
    the variable SPANHOUSE_CONFIG. resources: those for which defaults are reduced; by default those of this process.
    Raises ConfigurationError, whose message lists all problems.
    """
    variables = os.environ if environment is None else environment
    if config is None and (path := variables.get(CONFIG_VARIABLE)):
        config = Path(os.path.expanduser(path))  # noqa: PTH111 - Path.expanduser raises without a home directory
    problems: list[Problem] = []
    texts: dict[str, str] = {}
    origins: dict[str, Origin] = {}
    options_in_file = sources.read_file(config) if config else ()
    for entry in (*options_in_file, *sources.read_environment(variables), *sources.read_flags(flags)):
        if isinstance(entry, Problem):
            problems.append(entry)
        else:
            texts[entry.name], origins[entry.name] = entry.text, entry.origin

    values: dict[str, Any] = {}
    invalid: list[Problem] = []
    for name, text in texts.items():
        try:
            values[name] = OPTIONS[name].type.parse(text)
        except ValueError:
            invalid.append(_invalid_value(name, text, origins[name]))
        except (OSError, RuntimeError) as error:  # of a path
            reason = error.strerror if isinstance(error, OSError) else "the home directory is unknown"
            invalid.append(Problem(origins[name], f"cannot use {text!r} for {name}: {reason}"))
    settings = Settings(**values, chosen_options=frozenset(values))
    for name in _FOLLOW_SPANS:
        if name not in values and getattr(settings, name) < settings.retention_spans:
            values[name], origins[name] = settings.retention_spans, origins["retention_spans"]
    if "access" not in values and settings.exposes_api:
        values["access"], origins["access"] = "required", Origin("default", "other machines can reach the API")
    if "max_data_size" in values:  # also if it is off
        values["default_max_data_size"] = None
    for name, value, reason in reduced_defaults(settings, resources or own_resources()):
        if name not in values:
            values[name], origins[name] = value, Origin("default", reason)
    settings = replace(settings, **values)
    problems += invalid or _find_conflicts(settings, origins)
    if problems:
        raise ConfigurationError("\n".join(map(str, problems)))
    return Configuration(settings, {name: origins.get(name, DEFAULT) for name in OPTIONS}, config)


def _invalid_value(name: str, text: str, origin: Origin) -> Problem:
    option_type = OPTIONS[name].type
    if option_type in (CLICKHOUSE_STORE, MEMBERS, HTTP_URL, HTTP_URLS, ISSUER, PUBLIC_URL):
        text = _CREDENTIALS.sub(r"\1***@", text)
    value = "" if option_type is SECRET else f" {text!r}"
    return Problem(origin, f"invalid value{value} for {name}; expected {option_type.syntax}")


def _find_conflicts(settings: Settings, origins: Mapping[str, Origin]) -> Iterator[Problem]:
    """Yield a problem for each combination of option values that are valid alone but not together."""
    if settings.store_password_file is not None and "store_password" in origins:
        place = origins["store_password"].place
        yield Problem(origins["store_password_file"], f"store_password_file and store_password ({place}) are both set")
        return
    for name, other in _REQUIRED_WITH:
        if getattr(settings, name) and not getattr(settings, other):
            yield Problem(origins[name], f"{name} requires {other}")
    if settings.upstream and settings.upstream_noise and find_spec("opendp") is None:
        yield Problem(origins["upstream_noise"], "upstream_noise requires OpenDP: pip install 'opendp>=0.16,<0.17'")
    if settings.group_roles and not (settings.oidc_issuer or settings.proxy_groups_header):
        yield Problem(origins["group_roles"], "group_roles requires oidc_issuer or proxy_groups_header")
    if settings.sender_access == "open" and settings.keys_file:
        yield Problem(
            origins["sender_access"], "sender_access is open, but keys_file requires a key; remove one of them"
        )
    if settings.member and settings.members and settings.member not in (names := dict(settings.members)):
        yield Problem(origins["member"], f"members has no {settings.member!r}; it has: {', '.join(names)}")
    yield from _find_cold_storage_conflicts(settings, origins)
    for finer, coarser in RETENTION_ORDER:
        limit = getattr(settings, coarser)
        if limit is not None and limit < (getattr(settings, finer) or 0):
            texts = [OPTIONS[name].type.format(getattr(settings, name)) for name in (finer, coarser)]
            origin = origins.get(finer, origins.get(coarser, DEFAULT))
            yield Problem(origin, f"{coarser} ({texts[1]}) must be at least as long as {finer} ({texts[0]})")


def _find_cold_storage_conflicts(settings: Settings, origins: Mapping[str, Origin]) -> Iterator[Problem]:
    names = [name for name in _COLD_STORAGE if getattr(settings, name) != getattr(Settings(), name)]
    if not names:
        return
    origin = origins[names[0]]
    if settings.embedded:
        reason = "the embedded engine cannot start while S3 is down, and its backups would lack the cold parts"
        yield Problem(origin, f"{names[0]} requires a ClickHouse server as `store`: {reason}")
    elif not settings.cold_storage_policy:
        yield Problem(origin, f"{names[0]} requires cold_storage_policy")
    elif settings.cold_after >= max(settings.retention_spans, settings.retention_logs):
        age = OPTIONS["cold_after"].type.format(settings.cold_after)
        yield Problem(origin, f"cold_after ({age}) must be shorter than retention_spans or retention_logs")

"""Reading of configuration options from a YAML file, environment variables and command-line flags."""

import difflib
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from spanhouse_server.configuration.option_types import ADDRESSES, DIRECTORY
from spanhouse_server.configuration.options import ENV_PREFIX
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.configuration.span_roles import SPAN_ROLES

if TYPE_CHECKING:
    import yaml  # most commands run without a file

CONFIG_VARIABLE = ENV_PREFIX + "CONFIG"
TOKEN_VARIABLE = ENV_PREFIX + "TOKEN"
"""The API token of commands and clients. It is not an option of the server."""
URL_VARIABLE = ENV_PREFIX + "URL"
"""The server that commands call. It is not an option either."""

# Below this similarity of two names (0 to 1), a suggestion misleads more often than it helps.
_MIN_SIMILARITY = 0.8

_NO_OPTIONS = (CONFIG_VARIABLE, TOKEN_VARIABLE, URL_VARIABLE)
_PREFIXES_OF_OTHER_PROGRAMS = (f"{ENV_PREFIX}OTEL_", f"{ENV_PREFIX}AGENT_")
# For a Service named `spanhouse-query`, Kubernetes sets variables such as SPANHOUSE_QUERY_PORT_8080_TCP_ADDR in pods
# (https://kubernetes.io/docs/tutorials/services/connect-applications-service/#environment-variables).
_KUBERNETES_SERVICE = re.compile(r"_SERVICE_HOST$|_SERVICE_PORT(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$")
_KUBERNETES_SERVICE_URL = re.compile(r"(tcp|udp|sctp)://")


@dataclass(frozen=True, slots=True)
class Origin:
    """The place where an option was set: `default`, `FILE:LINE`, or the name of an environment variable or flag."""

    source: Literal["default", "file", "environment", "flag"]
    place: str


DEFAULT = Origin("default", "default")


class Value(NamedTuple):
    name: str
    text: str
    origin: Origin


class Problem(NamedTuple):
    origin: Origin
    message: str

    def __str__(self) -> str:
        return f"{self.origin.place}: {self.message}"


def read_flags(flags: Mapping[str, str | None]) -> Iterator[Value]:
    """Yield the options that were set by flags. flags: values by option name, None if not set."""
    for name, value in flags.items():
        if value is not None:
            yield Value(name, value, Origin("flag", OPTIONS[name].flag_for(value)))


def read_environment(variables: Mapping[str, str]) -> Iterator[Value | Problem]:
    """Yield the options from environment variables that begin with `SPANHOUSE_`. Empty variables are ignored."""
    names = {option.env: option.name for option in OPTIONS.values()}
    for variable, value in variables.items():
        origin = Origin("environment", variable)
        if variable in names:
            if value:
                yield Value(names[variable], value, origin)
        elif variable.startswith(ENV_PREFIX) and variable not in _NO_OPTIONS and not _is_foreign(variable, value):
            suggestion = _suggest_name(variable, (*names, *_NO_OPTIONS), ENV_PREFIX)
            yield Problem(origin, f"unknown variable{suggestion}")


def _is_foreign(variable: str, value: str) -> bool:
    """Return whether a variable configures instrumented programs, or was set by Kubernetes for a Service."""
    is_url = variable.endswith("_PORT") and _KUBERNETES_SERVICE_URL.match(value) is not None
    return variable.startswith(_PREFIXES_OF_OTHER_PROGRAMS) or is_url or bool(_KUBERNETES_SERVICE.search(variable))


def read_file(path: Path) -> Iterator[Value | Problem]:
    """Yield the options from a YAML file, which maps option names to values.

    All values are read as text, so `on`, `0123` and `10:30` are not converted to YAML's booleans and numbers. `null`
    means that the option is not set.
    """
    import yaml

    def origin(mark: yaml.Mark | None) -> Origin:
        return Origin("file", f"{path}:{mark.line + 1}" if mark else str(path))

    try:
        root = yaml.compose(path.read_text("utf-8"), yaml.SafeLoader)
    except (OSError, UnicodeDecodeError) as error:
        reason = getattr(error, "strerror", None) or "not UTF-8 text"
        yield Problem(origin(None), f"cannot read the configuration file: {reason}")
        return
    except yaml.YAMLError as error:
        message = f"invalid YAML: {getattr(error, 'problem', None) or error}"
        yield Problem(origin(getattr(error, "problem_mark", None)), message)
        return
    if root is not None and not isinstance(root, yaml.MappingNode):
        yield Problem(origin(root.start_mark), "the file must be a mapping of `name: value`")
        return
    places: dict[str, str] = {}
    for key, node in root.value if root else ():
        name, place = str(key.value), origin(key.start_mark)
        value = _join_list(node) if name in OPTIONS and OPTIONS[name].type in (ADDRESSES, SPAN_ROLES) else node
        if error_message := _find_error(name, value, places):
            yield Problem(place, error_message)
        elif not _is_null(value) or (value.value == "~" and OPTIONS[name].type is DIRECTORY):
            places[name] = place.place
            is_block = value.style in ("|", ">")  # ends with a line break
            yield Value(name, value.value.removesuffix("\n") if is_block else value.value, place)


def _join_list(node: yaml.Node) -> Any:
    """Return a list of texts as one text with commas, and any other node unchanged."""
    import yaml

    if isinstance(node, yaml.SequenceNode) and all(item.tag == "tag:yaml.org,2002:str" for item in node.value):
        return yaml.ScalarNode(node.tag, ",".join(item.value for item in node.value))
    return node


def _find_error(name: str, value: yaml.Node, places: Mapping[str, str]) -> str | None:
    """Return what is wrong with an option in a YAML file, or None. places: where each earlier option was set."""
    if name not in OPTIONS:
        return f"unknown option {name!r}{_suggest_name(name, OPTIONS)}"
    if name in places:
        return f"{name} is already set at {places[name]}"
    if value.tag.startswith("!"):
        return f"{name} has the tag {value.tag}, but tags are not supported"
    if not isinstance(value.value, str):
        return f"{name} must be a single value; expected {OPTIONS[name].type.syntax}"
    return None


def _is_null(value: yaml.Node) -> bool:
    """Return whether a value is `null` or `~`. An empty value is not, because it may be a mistake in a template."""
    return value.tag == "tag:yaml.org,2002:null" and value.value != ""


def _suggest_name(name: str, candidates: Iterable[str], prefix: str = "") -> str:
    """Return a hint such as `; did you mean http?`, or an empty text. prefix: ignored in the comparison."""
    names = [candidate.removeprefix(prefix) for candidate in candidates]
    name = name.removeprefix(prefix)
    for spelling in (name, name.replace("-", "_").lower()):
        if matches := difflib.get_close_matches(spelling, names, n=1, cutoff=_MIN_SIMILARITY):
            return f"; did you mean {prefix}{matches[0]}?"
    return ""

"""YAML documents that are validated against a model, with errors that name the file and the line."""

import re
from abc import abstractmethod
from collections.abc import Iterable, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated, Any, Self, cast, get_args, get_origin

import yaml
from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    PlainSerializer,
    ValidationError,
    ValidationInfo,
    WithJsonSchema,
    field_validator,
    model_validator,
)
from pydantic_core import ErrorDetails, InitErrorDetails

from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.invisible_characters import InvisibleCharacters
from spanhouse_runtime.type_aliases import resolve

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_UNITS = {"y": 31_536_000_000, "w": 604_800_000, "d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1}
_QUOTED = re.compile(r"""'[^']*'|"[^"]*\"""")
# A label without a value is a condition there. Leaving it out would match more alerts.
_MATCH_KEY = re.compile("(source_|target_)?match(_re)?")
_REASONS = {
    "extra_forbidden": "this key is unknown or not supported",
    "missing": "this key is missing",
    "too_short": "this cannot be empty",
    "tuple_type": "expected a list",
    **dict.fromkeys(("dict_type", "model_type"), "expected a mapping of keys to values"),
    **dict.fromkeys(("string_type", "path_type"), "expected a single text"),
}


class InvalidFile(Exception):
    """Raised if a file cannot be used. Each line of the message names one problem and its position."""


class Section(BaseModel):
    """A mapping in a configuration file. Unknown keys are errors. A single string can stand for a list of strings."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    @field_validator("*", mode="before")
    @classmethod
    def _accept_single_text(cls, value: object, info: ValidationInfo) -> object:
        if isinstance(value, str) and _is_list_of_texts(cls.model_fields[info.field_name or ""].annotation):
            return [value]
        return value


def suggest(name: str, candidates: Iterable[str], cutoff: float = 0.7) -> str:
    """Return `; did you mean NAME?`, or nothing if no candidate is similar."""
    by_spelling = {candidate.casefold(): candidate for candidate in sorted(candidates)}
    matches = get_close_matches(name.casefold(), by_spelling, n=1, cutoff=cutoff)
    return "".join(f"; did you mean {by_spelling[match]}?" for match in matches)


class Keys(Section):
    """A section that suggests corrections for unknown keys."""

    @model_validator(mode="before")
    @classmethod
    def _suggest_keys(cls, keys: object) -> object:
        if isinstance(keys, dict):
            hints = {key: cls.hint_for(key) for key in keys if key not in cls.model_fields and keys[key] is not None}
            if any(hints.values()):
                reject(((key,), f"this key is unknown{hint}") for key, hint in hints.items())
        return keys

    @classmethod
    def hint_for(cls, key: str) -> str:
        return suggest(key, cls.model_fields)


class CombinedDocuments(Section):
    """A file that can have several YAML documents. In other files, all but one must be empty."""

    @classmethod
    @abstractmethod
    def combine(cls, documents: Sequence[Self]) -> Self: ...


def _is_list_of_texts(annotation: object) -> bool:
    annotation = resolve(annotation)
    if get_origin(annotation) is not tuple:
        return type(None) in get_args(annotation) and _is_list_of_texts(get_args(annotation)[0])
    item = resolve(get_args(annotation)[0])
    item = get_args(item)[0] if get_origin(item) is Annotated else item
    return not (isinstance(item, type) and issubclass(item, BaseModel))


type Location = tuple[str | int, ...]
type Problem = tuple[Location, str]
"""The keys and indexes that lead to a value, and what is wrong with it."""


def format_duration_ms(milliseconds: int) -> str:
    """Return a duration in the format of Prometheus."""
    text = ""
    for name, unit in _UNITS.items():
        number, milliseconds = divmod(milliseconds, unit)
        text += f"{number}{name}" if number else ""
    return text or "0s"


Duration = Annotated[
    int,
    BeforeValidator(parse_duration_ms),
    PlainSerializer(format_duration_ms, when_used="json"),
    WithJsonSchema({"type": "string", "examples": ["1h30m"]}),
]
"""Milliseconds, which files write as `1h30m`."""


def read_document[Model: Section](path: Path, model: type[Model]) -> Model:
    """Read a YAML file. Validators find its directory in their context, as `directory`. Raises InvalidFile."""
    try:
        content = path.read_bytes()
    except OSError as error:
        raise InvalidFile(f"{path}: {error.strerror}") from error
    return parse_document(content, model, str(path), path.parent)


def parse_document[Model: Section](
    content: bytes | str, model: type[Model], name: str, directory: Path | None = None
) -> Model:
    """Parse YAML or JSON. All scalars are strings until the model converts them, so the label `no` stays `no`."""
    try:
        roots = _compose(content)
        values: list[tuple[yaml.Node | None, object]] = [(root, _value(root)) for root in roots]
    except yaml.MarkedYAMLError as error:
        line = error.problem_mark.line + 1 if error.problem_mark else 1
        hints = _suggest_quotes(content, line) + _mention(InvisibleCharacters(content).before_error(line))
        raise InvalidFile(f"{name}:{line}: {error.problem}{hints}") from error
    except (yaml.YAMLError, RecursionError) as error:
        for line, character in InvisibleCharacters(content).forbidden():
            raise InvalidFile(f"{name}:{line}: YAML does not allow {character}") from error
        raise InvalidFile(f"{name}: not valid YAML: {error}") from error
    if len(roots) > 1 and not issubclass(model, CombinedDocuments):
        line = _locate(roots[1], ())[0]
        raise InvalidFile(f"{name}:{line}: only rule files can have several documents; remove the --- before this line")
    documents, messages = [], []
    for root, value in values or [(None, {})]:
        try:
            documents.append(model.model_validate(value, context={"directory": directory}))
        except RecursionError as error:
            raise InvalidFile(f"{name}: not valid YAML: {error}") from error
        except ValidationError as error:
            invisible = InvisibleCharacters(content)
            messages += [_describe(name, root, _problem(details), invisible) for details in error.errors()]
    if messages:
        raise InvalidFile("\n".join(messages))
    return documents[0] if len(documents) == 1 else cast("Model", cast("Any", model).combine(documents))


def reject(problems: Iterable[Problem]) -> None:
    """Let a validator fail if there are problems. Their locations are relative to its section."""
    errors = [
        InitErrorDetails(type="value_error", loc=path, input=None, ctx={"error": message}) for path, message in problems
    ]
    if errors:
        raise ValidationError.from_exception_data("file", errors)


def describe_problems(path: Path | None, problems: Iterable[Problem]) -> str:
    """Return a message with the lines of problems that show only after a file was read, together with other files."""
    roots, invisible = _read_again(path)
    return "\n".join(_describe(str(path), roots[0] if roots else None, problem, invisible) for problem in problems)


def find_invisible_characters(path: Path) -> list[str]:
    """Return a message for each line of a valid file in which an invisible character is probably a mistake."""
    roots, invisible = _read_again(path)
    advice = "remove it, or write it as an escape sequence in double quotes"
    return [
        f"{path}:{line}: this line has {name}; {advice}" for root in roots for line, name in invisible.in_node(root)
    ]


def _read_again(path: Path | None) -> tuple[list[yaml.Node], InvisibleCharacters]:
    try:
        content = path.read_bytes() if path else b""
        return _compose(content), InvisibleCharacters(content)
    except OSError, yaml.YAMLError:  # it has changed in the meantime
        return [], InvisibleCharacters("")


def _compose(content: bytes | str) -> list[yaml.Node]:
    """Return the documents that are not empty."""
    return [root for root in yaml.compose_all(content, _LOADER) if root.value and not root.tag.endswith(":null")]


def _value(node: yaml.Node | None, empty: str | None = None) -> Any:
    """Convert a node to strings, lists and dictionaries. Keys without a value get `empty`, or are left out."""
    if isinstance(node, yaml.SequenceNode):
        return [_value(item) for item in node.value]
    if node is None or node.tag.endswith(":null"):
        return None
    if isinstance(node, yaml.ScalarNode):
        return node.value
    merged: dict[str, Any] = {}
    own: dict[str, Any] = {}
    for key, value in node.value:
        if key.tag.endswith(":merge"):
            for source in reversed(value.value) if isinstance(value, yaml.SequenceNode) else [value]:
                merged |= _value(source) if isinstance(source, yaml.MappingNode) else {}
        elif not isinstance(key, yaml.ScalarNode):
            raise yaml.MarkedYAMLError(problem="a key is not text", problem_mark=key.start_mark)
        elif key.value in own:
            raise yaml.MarkedYAMLError(problem="a key is repeated", problem_mark=key.start_mark)
        else:
            item = _value(value, "" if _MATCH_KEY.fullmatch(key.value) else None)
            own[key.value] = empty if item is None else item
    return {key: value for key, value in (merged | own).items() if value is not None}


def _suggest_quotes(content: bytes | str, line: int) -> str:
    """Return a hint if a line has a template without quotes, whose braces YAML takes for mappings."""
    lines = (content if isinstance(content, str) else content.decode(errors="replace")).splitlines()
    has_template = "{{" in _QUOTED.sub("", "".join(lines[line - 1 : line]))
    return '; put quotes around a string that contains {{, as in "{{ $labels.job }} is down"' if has_template else ""


def _problem(details: ErrorDetails) -> Problem:
    location = tuple(step for step in details["loc"] if step != "[key]")  # pydantic's mark for an invalid key
    return location, _REASONS.get(details["type"], details["msg"].removeprefix("Value error, "))


def _mention(characters: Iterable[tuple[int, str]]) -> str:
    return next((f"; line {line} has {character}" for line, character in characters), "")


def _describe(name: str, root: yaml.Node | None, problem: Problem, invisible: InvisibleCharacters) -> str:
    location, reason = problem
    path = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in location).lstrip(".")
    line, nodes = _locate(root, location)
    characters = (
        pair for node in nodes for pair in invisible.in_node(node, is_exact=not isinstance(node, yaml.MappingNode))
    )
    return f"{name}:{line}: {path}{': ' if path else ''}{reason}{_mention(characters)}"


def _locate(root: yaml.Node | None, path: Sequence[int | str]) -> tuple[int, Sequence[yaml.Node]]:
    """Return the line of the deepest node on a path that exists, and that node, after its key if it has one."""
    if root is None:
        return 1, ()
    nodes = [root]
    for step in path:
        node = nodes[-1]
        if isinstance(node, yaml.SequenceNode) and isinstance(step, int) and step < len(node.value):
            nodes = [node.value[step]]
        elif isinstance(node, yaml.MappingNode):
            nodes = next((pair for pair in node.value if pair[0].value == step), nodes)
    return nodes[0].start_mark.line + 1, nodes

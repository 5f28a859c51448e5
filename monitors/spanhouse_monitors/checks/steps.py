"""The steps of an HTTP check, and the keys that they share with checks."""

from collections.abc import Iterator, Sequence
from typing import Annotated, Any, Self

from pydantic import AfterValidator, ConfigDict, Field, model_validator
from spanhouse_runtime.config_file import Keys, Problem, reject, suggest

from spanhouse_monitors.checks import values
from spanhouse_monitors.checks.targets import parse_step_url

BODY_CONDITIONS = ("body", "body_excludes", "body_matches", "body_json")


class CheckKeys(Keys):
    model_config = ConfigDict(coerce_numbers_to_str=True, hide_input_in_errors=True)

    @model_validator(mode="before")
    @classmethod
    def _omit_nulls(cls, keys: object) -> object:
        """Treat null in JSON like a key without a value in a file."""
        return {key: value for key, value in keys.items() if value is not None} if isinstance(keys, dict) else keys

    @property
    def written(self) -> dict[str, Any]:
        """The keys that were written, with their values."""
        return {key: getattr(self, key) for key in self.model_fields_set}


class ResponseExpectations(CheckKeys):
    """What an HTTP response must have."""

    status: values.Statuses = ()
    headers: values.HeaderConditions = ()
    body: values.Text | None = None
    body_excludes: values.Text | None = None
    body_matches: values.Regex | None = None
    body_json: values.JsonConditions = ()

    def head_problems(self, method: str) -> Iterator[Problem]:
        for key in BODY_CONDITIONS:
            if method == "HEAD" and getattr(self, key):
                yield ("expect", key), "the response to HEAD has no body"


class Step(CheckKeys):
    """A request of a check. `url` is relative to that of the check. `extract` names values for later steps."""

    name: values.Name
    url: Annotated[values.Text, AfterValidator(parse_step_url)] = ""
    method: values.Method = ""
    headers: values.StepHeaders = Field(default_factory=dict)
    body: values.StepBody = ""
    follow_redirects: bool | None = None
    expect: ResponseExpectations = Field(default_factory=ResponseExpectations)
    extract: values.Sources = Field(default_factory=dict)

    @classmethod
    def hint_for(cls, key: str) -> str:
        if key in ResponseExpectations.model_fields:
            return "; write it under `expect`"
        return "; did you mean url?" if key in ("http", "path") else super().hint_for(key)

    @model_validator(mode="after")
    def _check_conditions(self) -> Self:
        reject(self.expect.head_problems(self.method))
        return self

    def templates(self) -> dict[tuple[str, ...], str]:
        """Return the strings that can have references, by their keys."""
        headers: dict[tuple[str, ...], str] = {("headers", name): text for name, text in self.headers.items()}
        return {("url",): self.url, ("body",): self.body, **headers}


def step_problems(steps: Sequence[Step]) -> Iterator[Problem]:
    extracted: set[str] = set()
    for index, step in enumerate(steps):
        if any(earlier.name == step.name for earlier in steps[:index]):
            yield ("steps", index, "name"), "an earlier step has the same name"
        for path, text in step.templates().items():
            for name in sorted(set(values.VALUE_REFERENCE.findall(text)) - extracted):
                yield ("steps", index, *path), f"no earlier step extracts {name:.40}{suggest(name, extracted)}"
        extracted |= step.extract.keys()

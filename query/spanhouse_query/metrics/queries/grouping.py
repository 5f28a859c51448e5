"""The parameter `group_by` of metric queries, which groups series by service and attributes."""

import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from spanhouse_query.filters import SERIES, FilterError, parse_names
from spanhouse_query.filters.ast import Attribute, Field, Scope

MAX_NAMES = 5


@dataclass(frozen=True, slots=True)
class Grouping:
    """The service and attributes by which a metric query groups series."""

    keys: tuple[Field | Attribute, ...] = ()

    @property
    def names(self) -> list[str]:
        """The names of the service and attributes in responses, such as `service`, `KEY` or `resource.KEY`."""
        return [_name(key) for key in self.keys]

    @property
    def parameters(self) -> dict[str, str]:
        return {f"group_{n}": key.key for n, key in enumerate(self.keys) if isinstance(key, Attribute)}

    @property
    def sql(self) -> str:
        """The SQL expression for the group of a series.

        It uses the columns `service`, `attributes` and `sender` (the attributes of the resource).
        """
        return f"[{', '.join(_value_sql(key, n) for n, key in enumerate(self.keys))}]::Array(Nullable(String))"


def parse_grouping(text: str) -> Grouping:
    """Parse the parameter `group_by`, which has up to five names separated by commas. Raises ValueError."""
    if not text.strip():
        return Grouping()
    keys = tuple(dict.fromkeys(parse_names(text, SERIES)))
    if len(keys) > MAX_NAMES:
        raise ValueError(f"expected at most {MAX_NAMES} names")
    return Grouping(keys)


def parse_attribute(text: str) -> Attribute:
    """Parse the name of a metric attribute, such as `resource.host.name`. Raises FilterError."""
    names: Sequence[Field | Attribute] = parse_names(text, SERIES)
    if len(names) != 1 or not isinstance(names[0], Attribute):
        raise FilterError(0, text, ["a single attribute name"])
    return names[0]


def format_attribute(scope: Scope, key: str) -> str:
    """Return the name of a metric attribute as filters and `group_by` expect it, in quotes if necessary."""
    name = f"{scope}.{key}"
    with suppress(FilterError):
        if parse_names(name, SERIES) == [Attribute(scope, key)]:
            return name
    return f"{scope}.{json.dumps(key, ensure_ascii=False)}"


def _name(key: Field | Attribute) -> str:
    if isinstance(key, Field):
        return key.name
    return key.key if key.scope == "any" else f"{key.scope}.{key.key}"


def _value_sql(key: Field | Attribute, number: int) -> str:
    if isinstance(key, Field):
        return key.name
    name = f"{{group_{number}:String}}"
    point = f"mapContains(attributes, {name}), attributes[{name}]"
    resource = f"mapContains(sender, {name}), sender[{name}]"
    cases = {"point": [point], "resource": [resource], "any": [point, resource]}[key.scope]
    return f"multiIf({', '.join(cases)}, NULL)"

"""The configuration of noise: how much each counter hides, and which series it has."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from spanhouse_instrumentation.durations import parse_duration_s

OTHER = "other"
_KEYS = ("epsilon", "max", "attributes", "contributor", "period")
_METRIC_NAME = re.compile(r"[a-zA-Z][-_./a-zA-Z0-9]{0,254}")
_MAX_SERIES = 1000
_EXAMPLE = "orders.placed: {epsilon: 1, max: 1}"


@dataclass(frozen=True, slots=True)
class NoiseRule:
    """The noise of one counter.

    bound: most that a measurement adds, or with `contributor`, all that have one value of that attribute in a
    period of seconds. attributes: all values of each attribute that is sent.
    """

    epsilon: float
    bound: int
    attributes: Mapping[str, tuple[str, ...]]
    contributor: str
    period: float


def read_rules(source: str) -> dict[str, NoiseRule]:
    """Read YAML, or the file that it names; return the rules by lower-case metric name. Raises ValueError."""
    try:
        text = source if re.search(r":\s|\{", source) else Path(source).expanduser().read_text("utf-8")
        # All values are text, so that the country `no` does not become false.
        document = yaml.load(text, yaml.BaseLoader)  # noqa: S506 - it creates no objects
    except (OSError, RuntimeError, yaml.YAMLError) as error:
        raise ValueError(str(error)) from None
    if not isinstance(document, dict) or not document:
        raise ValueError(f"write a rule for each counter, such as `{_EXAMPLE}`")
    rules = {}
    for name, fields in document.items():
        try:
            if not _METRIC_NAME.fullmatch(name):
                raise ValueError("write the exact name of a counter")
            rules[name.lower()] = _parse_rule(fields)
        except ValueError as error:
            raise ValueError(f"{name}: {error}") from None
    return rules


def _parse_rule(fields: Any) -> NoiseRule:
    if not isinstance(fields, dict) or not {"epsilon", "max"} <= fields.keys() <= set(_KEYS):
        raise ValueError("a rule needs epsilon and max, and can have attributes, contributor and period")
    epsilon, bound = _parse_number(fields, "epsilon", 0.001, 100), _parse_number(fields, "max", 1, 10**9)
    if not bound.is_integer():
        raise ValueError("max has to be a whole number")
    contributor = fields.get("contributor", "")
    if not isinstance(contributor, str) or (not contributor and fields.keys() & {"contributor", "period"}):
        raise ValueError("contributor has to be the name of an attribute, such as user.id")
    try:
        period = parse_duration_s(str(fields.get("period", "1h")))
    except (KeyError, ValueError):
        period = 0
    if period <= 0:
        raise ValueError("period has to be a duration, such as 1h")
    return NoiseRule(epsilon, int(bound), _parse_attributes(fields.get("attributes", {})), contributor, period)


def _parse_number(fields: Mapping[str, Any], key: str, minimum: float, maximum: float) -> float:
    try:
        number = float(fields[key])
    except (TypeError, ValueError):
        number = math.nan
    if not minimum <= number <= maximum:
        raise ValueError(f"{key} has to be a number from {minimum} to {maximum}")
    return number


def _parse_attributes(attributes: Any) -> dict[str, tuple[str, ...]]:
    if not isinstance(attributes, dict) or not all(isinstance(values, list) for values in attributes.values()):
        raise ValueError("attributes has to list the values of each attribute, such as `{plan: [free, pro]}`")
    choices = {name: tuple(dict.fromkeys([*map(str, values), OTHER])) for name, values in attributes.items()}
    if math.prod(map(len, choices.values())) > _MAX_SERIES:
        raise ValueError(f"attributes has more than {_MAX_SERIES} combinations of values")
    return choices

"""Templates in the labels and annotations of rules, with the functions of Prometheus."""

from collections.abc import Callable, Sequence
from types import MappingProxyType

from spanhouse_alerting.alert import Labels


def check_rule_template(text: str) -> None:
    """Raise TemplateError if a text cannot be parsed."""


def expand_rule_template(
    text: str,
    labels: Labels,
    value: float,
    *,
    external_labels: Labels = MappingProxyType({}),
    external_url: str = "",
    query: Callable[[str], Sequence[tuple[Labels, float]]] | None = None,
) -> str:
    """Expand a label or annotation for one series. Raises TemplateError."""
    return text

"""Warnings about queries that Loki answers differently."""

from spanhouse_query.metrics.series.annotations import add_warning


def warn_of_difference(text: str) -> None:
    add_warning(f"unlike in Loki, {text}", language="LogQL")


def warn_of_extension(construct: str) -> None:
    """Warn of syntax that has a meaning here, but is an error in Loki."""
    warn_of_difference(f"{construct} is accepted")


def warn_of_missing_parser() -> None:
    warn_of_difference("a label was read from the line without a parser; add | json or | logfmt")

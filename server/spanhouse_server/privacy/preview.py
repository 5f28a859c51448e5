"""What privacy rules would do to a sample of data."""

from collections import Counter
from collections.abc import Sequence
from os.path import commonprefix

from pydantic import Field
from spanhouse_collector.privacy.geo import GEO_KEYS
from spanhouse_collector.privacy.review import review_rules
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_query.http_api.answers import Answer

from spanhouse_server.privacy.sample import PLACES, Item, Place

MAX_ATTRIBUTES = 200
_EXCERPT_LENGTH, _EXCERPT_LEAD = 160, 40


class ItemCounts(Answer):
    """Numbers of spans, log records and series of metrics."""

    span: int = 0
    log: int = 0
    metric: int = 0


class ChangedAttribute(Answer):
    """An attribute, or another text such as `body`, with one of its values. Long values are cut around the change."""

    place: Place
    name: str
    before: str
    after: str | None = Field(description="Null if it is removed.")
    count: int = Field(description="Items of the sample in which it changes.")


class PrivacyPreview(Answer):
    """The effect of rules on a sample of recent data."""

    sampled: ItemCounts
    dropped: ItemCounts
    changes: list[ChangedAttribute] = Field(description="The most frequent first.")
    truncated: bool = Field(description="Whether more than 200 attributes change.")
    warnings: list[str] = Field(description="About rules that probably have no effect.")


def count_items(items: Sequence[Item]) -> ItemCounts:
    return ItemCounts.model_validate(Counter(PLACES[item.signal] for item in items))


def excerpt(text: str, other: str) -> str:
    """Return the part of a long text in which it begins to differ from another."""
    is_complete = text == other or max(len(text), len(other)) <= _EXCERPT_LENGTH
    start = 0 if is_complete else max(0, len(commonprefix([text, other])) - _EXCERPT_LEAD)  # noqa: RUF071
    end = start + _EXCERPT_LENGTH
    return f"{'…' if start else ''}{text[start:end]}{'…' if end < len(text) else ''}"


def preview_rules(items: Sequence[Item], rewriter: Rewriter) -> PrivacyPreview:
    dropped: list[Item] = []
    changes: dict[tuple[Place, str], ChangedAttribute] = {}
    for item in items:
        rewritten = item.rewrite([rewriter])
        if rewritten is None:
            dropped.append(item)
            continue
        new_values = rewritten.list_values()
        values = item.list_values()
        new_locations = [(place, name) for place, name in new_values.keys() - values.keys() if name in GEO_KEYS]
        for place, name in (*values, *new_locations):
            texts = values.get((place, name), [])
            new_texts = new_values.get((place, name), [])
            if texts == new_texts:
                continue
            before, after = ", ".join(texts), ", ".join(new_texts)
            example = {"before": excerpt(before, after), "after": excerpt(after, before) if new_texts else None}
            change = ChangedAttribute.model_validate({"place": place, "name": name, "count": 0, **example})
            changes.setdefault((place, name), change).count += 1
    by_frequency = sorted(changes.values(), key=lambda change: (-change.count, change.name, change.place))
    return PrivacyPreview(
        sampled=count_items(items),
        dropped=count_items(dropped),
        changes=by_frequency[:MAX_ATTRIBUTES],
        truncated=len(changes) > MAX_ATTRIBUTES,
        warnings=review_rules(rewriter.rules.rules),
    )

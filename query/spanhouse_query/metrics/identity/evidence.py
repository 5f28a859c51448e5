"""What is known about resources whose series would merge, and which of their attributes therefore become labels.

Evidence only grows, and is stored. So all processes choose the same labels. A label goes only if its attribute
turns out to change at restarts, or if a better one turns out not to be random.
"""

import json
import logging
import re
from collections import defaultdict
from collections.abc import Collection
from typing import Literal, NamedTuple

from spanhouse_storage import StoreError
from spanhouse_storage.rows import insert_rows

from spanhouse_query.metrics.identity.identities import INITIAL_KEYS
from spanhouse_query.metrics.series.resource_labels import RESOURCE_LABELS
from spanhouse_query.store_access.reader import Reader

logger = logging.getLogger(__name__)

STANDARD_KEY = r"^(service|telemetry|process|os|host|container|k8s|cloud|faas|deployment|otel|spanhouse)[.]"
"""The semantic conventions describe with these attributes where and how a sender runs."""
ID_KEY = r"(?i:(^|[._-])(id|uid|uuid|guid|pid|hash|time|version)$)"

_SQL = "SELECT DISTINCT family, type, keys FROM metric_identities WHERE tenant = {tenant:String}"


class Fact(NamedTuple):
    """Something that was seen in a family of resources.

    collision: two resources that differ in these attributes have sent one series at the same time.
    is_plain: the attribute has a value that does not look random.
    changes: one value of the attribute has followed another, while the rest of the resource stayed the same.
    """

    family: str
    type: Literal["collision", "is_plain", "changes"]
    keys: frozenset[str]


type Evidence = frozenset[Fact]


def choose_keys(evidence: Evidence) -> dict[str, frozenset[str]]:
    """Return the attributes that are labels, for each family."""
    keys = defaultdict(frozenset, INITIAL_KEYS)
    for family, fact_type, differing_keys in evidence:
        if fact_type == "collision":
            keys[family] |= _choose(evidence, family, differing_keys)
    return dict(keys)


def _choose(evidence: Evidence, family: str, keys: Collection[str]) -> set[str]:
    """Return the sender's own attributes that a restart seems to keep, or else the single best one."""

    def doubts(key: str) -> tuple[bool, ...]:
        is_plain, changes = ((family, name, frozenset([key])) in evidence for name in ("is_plain", "changes"))
        return not is_plain, changes, bool(re.search(ID_KEY, key))

    def rank(key: str) -> tuple[object, ...]:
        is_name = key.endswith("name")
        return not (is_name and key in RESOURCE_LABELS), doubts(key), not is_name, key

    return {key for key in keys if not re.search(STANDARD_KEY, key) and not any(doubts(key))} or {min(keys, key=rank)}


async def read_evidence(reader: Reader) -> Evidence:
    rows = await reader.few_rows(_SQL, {})
    return frozenset(Fact(row["family"], row["type"], frozenset(json.loads(row["keys"]))) for row in rows)


async def store_evidence(reader: Reader, facts: Collection[Fact]) -> None:
    rows = [{"tenant": reader.tenant, **fact._asdict(), "keys": json.dumps(sorted(fact.keys))} for fact in facts]
    try:
        await insert_rows(reader.pool, "metric_identities", rows)
    except StoreError as error:  # queries must work with a full disk too
        logger.warning("cannot store which attributes tell resources apart, retrying later: %s", error)

"""The few series that a list of label names or label values needs.

A counter has 1,080 series: 90 pods send it for 6 partners and 2 results. For the values of `partner`, one series of
each partner is enough. For those of `job`, which comes from the resource, it takes one of each pod. So series are
grouped by all that the answer can depend on, and one stands for its group.
"""

import re
from collections import Counter
from collections.abc import Sequence

from spanhouse_query.metrics.clickhouse.catalogue import NamedPart
from spanhouse_query.metrics.clickhouse.matchers import TARGET_LABELS, SeriesConditions
from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS
from spanhouse_query.metrics.identity.identities import CONFLICT_PREFIX
from spanhouse_query.metrics.series.labels import METRIC_NAME
from spanhouse_query.metrics.series.resource_labels import RESOURCE_LABELS
from spanhouse_query.metrics.series.selector import LABEL_NAMES

_FROM = f"FROM metric_series WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND {HAS_POINTS}"
_KIND = "metric, type, unit, temporality, monotonic"
_RELATED_ATTRIBUTES = "mapFilter((k, _) -> arrayExists(w -> position(k, w) > 0, {words:Array(String)}), attributes)"
_ATTRIBUTE_NAMES = "mapKeys(mapFilter((_, v) -> v != '', attributes))"
# Series with one name get labels such as `otel_scope_name` if all their other labels are equal. So all are needed.
_OWN_GROUP = f"""if(metric IN {{namesakes:Array(String)}}
    OR metric IN (SELECT metric {_FROM} GROUP BY metric HAVING min(scope_name) != max(scope_name)), series, 0)"""


def keep_representatives(conditions: SeriesConditions, label: str, parts: Sequence[NamedPart]) -> None:
    """Narrow conditions to series that have all values of a label, or all LABEL_NAMES. parts: of all metrics."""
    identifying = conditions.identities.keys_by_label.keys()
    keys = [_KIND]
    if label == LABEL_NAMES or label.startswith("otel_"):
        names = Counter(part.prometheus for part in parts)
        conditions.parameters["namesakes"] = sorted({part.metric.name for part in parts if names[part.prometheus] > 1})
        keys.append(_OWN_GROUP)
    if label == LABEL_NAMES:
        keys += ["resource_id", _ATTRIBUTE_NAMES]
    elif {label, label.removeprefix(CONFLICT_PREFIX)} & {*TARGET_LABELS, *RESOURCE_LABELS, *identifying}:
        keys.append("resource_id")
    if label != METRIC_NAME:
        # An identifying label is renamed where an attribute has its name, but another value.
        conditions.parameters["words"] = sorted(map(_last_word, identifying if label == LABEL_NAMES else [label]))
        keys.append(_RELATED_ATTRIBUTES)
    conditions.conditions = [f"series IN (SELECT min(series) {_FROM} AND {conditions.sql} GROUP BY {', '.join(keys)})"]


def _last_word(label: str) -> str:
    """Return a part of each attribute key that can become a label. Translation changes separators and adds prefixes."""
    word: str = re.split("[^a-zA-Z0-9]", label)[-1]
    return word

"""The two sorting keys of `spans_v2`, and what a process knows about their repair.

Migration 10 orders spans by `toStartOfInterval(ts, INTERVAL 10 SECOND)`. This takes four bytes in the index of a part
until ClickHouse 26.10, and eight bytes since 26.11. A part does not record the type, so each version fails on the
indexes of the other: they are foreign to it. The stable key has the same order, and four bytes in all versions.
"""

import logging
import re
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from spanhouse_runtime.durable_files import write_durably

from spanhouse_storage.engine import Settings
from spanhouse_storage.errors import StoreError
from spanhouse_storage.tables import SPANS_COPY

logger = logging.getLogger(__name__)

TABLE, COPY = "spans_v2", SPANS_COPY
LEASE = "span key"
UNCHECKED = "may have parts with a foreign index"
"""The comment of an embedded table that has got the stable key, until all its parts fit this key."""

_INFERRED_TIME = re.compile(r"(?<!toDateTime\()toStartOfInterval\(ts, (?:INTERVAL 10 SECOND|toIntervalSecond\(10\))\)")
_READS_SPANS = re.compile(r"(?<!`)\b(?:all_spans|spans_v2|otel_traces)")
_WITHOUT_INDEX: Settings = {
    "use_primary_key": 0,
    "optimize_use_implicit_projections": 0,
    "optimize_read_in_order": 0,
    "optimize_aggregation_in_order": 0,
    "optimize_distinct_in_order": 0,
}


class RepairBlocked(StoreError):
    """The key cannot be repaired until an operator acts. remedy: has no numbers, because it is a label of a metric."""

    def __init__(self, cause: str, remedy: str) -> None:
        super().__init__(f"{cause}; {remedy}")
        self.remedy = remedy


@dataclass(slots=True)
class KeyState:
    """The state of the repair, as far as this process knows it.

    is_pending: whether the stored spans still depend on the version of ClickHouse.
    avoids_index: whether statements must read spans without the primary index, because a part has a foreign one.
    obstacle: why the repair cannot continue.
    """

    is_pending: bool = False
    avoids_index: bool = False
    obstacle: RepairBlocked | None = None

    @property
    def warning(self) -> str | None:
        if not self.is_pending:
            return None
        if self.avoids_index:
            problem = "Another version of ClickHouse wrote some spans, so queries are slower until they are repaired"
        else:
            problem = "The stored spans depend on the version of ClickHouse, so upgrade it only after their repair"
        if self.obstacle:
            return f"{problem}. The repair cannot continue: {self.obstacle}."
        return f"{problem}. A collector does this by itself, and logs its progress."

    def settings_for(self, sql: str) -> Settings:
        """Return the settings that a statement needs. A table whose name is in backticks is read with its index."""
        return _WITHOUT_INDEX if self.avoids_index and _READS_SPANS.search(sql) else {}


def with_stable_key(sql: str) -> str:
    return _INFERRED_TIME.sub(r"toDateTime(\g<0>)", sql)


def has_stable_key(definition: str) -> bool:
    return not _INFERRED_TIME.search(definition)


def stabilize_definition(engine: Path) -> None:
    """Give the table of a stopped embedded engine the stable key. ClickHouse has no statement for this."""
    path = _definition_file(engine)
    if not has_stable_key(definition := _read_definition(engine)):
        without_comment = re.sub(r"^COMMENT .*\n", "", with_stable_key(definition), flags=re.MULTILINE)
        try:
            write_durably(path, [f"{without_comment}COMMENT '{UNCHECKED}'\n".encode()])
        except OSError as error:
            logger.warning("cannot change the sorting key in %s, trying again at the next start: %s", path, error)


def read_embedded_state(engine: Path) -> KeyState:
    """Return the state that is safe before any part was examined."""
    definition = _read_definition(engine)
    is_pending = UNCHECKED in definition or not has_stable_key(definition)
    return KeyState(is_pending=is_pending, avoids_index=is_pending)


def _definition_file(engine: Path) -> Path:
    return engine / f"metadata/default/{TABLE}.sql"


def _read_definition(engine: Path) -> str:
    with suppress(OSError):  # a new store has none, and the engine reports other errors
        return _definition_file(engine).read_text("utf-8", "replace")
    return ""

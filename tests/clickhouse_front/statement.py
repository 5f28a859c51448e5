"""Minimal parsing of SQL statements before they are passed to the engine.

An INSERT with data is split after its FORMAT clause, because the embedded engine reads data only from files. For
other statements, find out whether they have a result, its format, and whether the engine can stream it.
"""

import re
import shutil
from dataclasses import dataclass
from typing import IO

MAX_QUERY_SIZE = 262_144  # bytes of a statement; the data after it has no limit
# Formats without a header or footer, so that blocks encoded one by one make a valid whole.
STREAM_SAFE_FORMATS = frozenset({"native", "tabseparated", "tsv", "csv", "rowbinary", "jsoneachrow"})

_LEAD = r"(?:\s|--[^\n]*\n|/\*.*?\*/)*"
_INSERT = re.compile(
    _LEAD.encode() + rb"INSERT\s+INTO\s+(?:TABLE\s+)?(?P<target>[^\s(]+(?:\s*\([^)]*\))?)\s*"
    rb"(?P<settings>\bSETTINGS\s(?:(?!\bSELECT\b).)*?)?\bFORMAT\s+(?P<format>\w+)[ \t\f]*\r?\n?",
    re.IGNORECASE | re.DOTALL,
)
_KEYWORD = re.compile(_LEAD + r"\(*\s*(\w+)", re.DOTALL)
_FORMAT = re.compile(r"\bFORMAT\s+(\w+)\s*(?:SETTINGS\s[^()]*)?;?\s*$", re.IGNORECASE)
_SELECTS = frozenset({"SELECT", "WITH", "FROM"})
_READS = _SELECTS | {"SHOW", "DESCRIBE", "DESC", "EXISTS", "EXPLAIN", "CHECK"}


@dataclass(frozen=True)
class Statement:
    """A statement without attached data."""

    sql: str
    default_format: str

    @property
    def keyword(self) -> str:
        """The first word in upper case, or an empty string."""
        match = _KEYWORD.match(self.sql)
        return match[1].upper() if match else ""

    @property
    def read_only(self) -> bool:
        """Whether the statement only reads, so that it may be killed when its client disconnects."""
        return self.keyword in _READS

    @property
    def format(self) -> str | None:
        """Output format; None for statements without a result."""
        if not self.read_only and self.keyword != "KILL":
            return None
        match = _FORMAT.search(self.sql)
        return match[1] if match else self.default_format

    @property
    def is_streamable(self) -> bool:
        """Whether the engine can return the result block by block."""
        return self.keyword in _SELECTS and (self.format or "").lower() in STREAM_SAFE_FORMATS


@dataclass(frozen=True)
class DataInsert:
    """An INSERT and its data: the bytes already read with the statement, then the rest of the body."""

    target: str
    settings: str
    format: str
    start: bytes
    rest: IO[bytes]

    def write_data(self, file: IO[bytes]) -> None:
        """Write the data, without the statement, to `file`."""
        file.write(self.start)
        shutil.copyfileobj(self.rest, file, 1 << 20)
        file.flush()

    def sql(self, path: str) -> str:
        """Return the same insert with data from the file at `path`."""
        return f"INSERT INTO {self.target} FROM INFILE '{path}' COMPRESSION 'none' {self.settings} FORMAT {self.format}"


def parse(query: str, body: IO[bytes], default_format: str) -> Statement | DataInsert:
    """Parse the `query` parameter and the body as one text, like a server."""
    head = (query.encode() + b"\n" if query else b"") + body.read(MAX_QUERY_SIZE)
    insert = _INSERT.match(head)
    if insert is None:
        return Statement((head + body.read()).decode(errors="surrogateescape"), default_format)
    target, settings, format_ = ((part or b"").decode() for part in insert.group("target", "settings", "format"))
    return DataInsert(target, settings, format_, head[insert.end() :], body)

"""Reading of ClickHouse's binary format `Native` as numpy arrays, without a Python object per value."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, fields
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.varint import decode_varint

type Columns = dict[str, NDArray[Any]]
type Flags = NDArray[np.bool_]

_MILLISECONDS = "DateTime64(3, 'UTC')"
_TYPES = {
    "UInt8": "u1",
    "UInt16": "<u2",
    "UInt32": "<u4",
    "UInt64": "<u8",
    "Int16": "<i2",
    "Int64": "<i8",
    "Float32": "<f4",
    "Float64": "<f8",
    "Bool": "?",
    "DateTime('UTC')": "<u4",
    _MILLISECONDS: "<i8",
    "FixedString(16)": "V16",
}
_PLACES = ("u1", "<u2", "<u4", "<u8")


@dataclass(frozen=True, slots=True)
class Table:
    """Base class of tables. Each field is a numpy array with the values of a column, all of the same length."""

    def __len__(self) -> int:
        return len(self.columns[0])

    def __getitem__(self, rows: Any) -> Self:
        """Return selected rows. rows: a mask, a slice or an array of indices, as for numpy arrays."""
        if isinstance(rows, np.ndarray) and rows.dtype == np.bool_:
            if rows.all():
                return self
            # A mask is several times slower than its indices, and adjacent rows need no copy.
            rows = np.flatnonzero(rows)
            if len(rows) and rows[-1] - rows[0] + 1 == len(rows):
                rows = slice(rows[0], rows[-1] + 1)
        if isinstance(rows, np.ndarray):
            return type(self)(*(column.take(rows, axis=0) for column in self.columns))
        return type(self)(*(column[rows] for column in self.columns))

    @classmethod
    def joined(cls, tables: Sequence[Self]) -> Self:
        """Concatenate the rows of several tables. There must be at least one table."""
        filled = [table for table in tables if len(table)] or tables[:1]
        if len(filled) == 1:
            return filled[0]
        return cls(*map(np.concatenate, zip(*(table.columns for table in filled), strict=True)))

    @property
    def columns(self) -> list[NDArray[Any]]:
        return [getattr(self, field.name) for field in fields(self)]


class Names:
    """Mapping from repeated strings, such as names of services, to numbers from 0 in the order of their first use."""

    def __init__(self, *first: str) -> None:
        self._numbers = {name: number for number, name in enumerate(first)}

    def numbers(self, names: Iterable[str]) -> NDArray[np.uint32]:
        """Return the number that stands for each string. New strings get the next free number."""
        numbers = self._numbers
        return np.array([numbers.setdefault(name, len(numbers)) for name in names], np.uint32)

    def __iter__(self) -> Iterator[str]:
        return iter(self._numbers)


def columns_of(answer: bytes, names: Names) -> Columns:
    """Parse a ClickHouse result like `blocks_of`, and join its blocks. An empty result has no columns."""
    arrays: dict[str, list[NDArray[Any]]] = defaultdict(list)
    for block in blocks_of(answer, names):
        for name, column in block.items():
            arrays[name].append(column)
    return {name: parts[0] if len(parts) == 1 else np.concatenate(parts) for name, parts in arrays.items()}


def blocks_of(answer: bytes, names: Names) -> Iterator[Columns]:
    """Parse a ClickHouse result in the format `Native`, and yield the columns of each block as arrays.

    Numbers are not copied. Strings are replaced by their numbers in `names`, which is only fast for LowCardinality.
    Arrays must have the same length in all rows, and become the rows of a matrix. The members of a tuple `t` are the
    columns `t.1`, `t.2` and so on. A map `m` becomes three columns: `m.lengths` has a number for each row, `m.keys` and
    `m.values` have an entry for each key of the map.
    """
    reading = _Reading(answer)
    while reading.at < len(answer):
        width, height = reading.number(), reading.number()
        block: Columns = {}
        for _ in range(width):
            name, kind = reading.text(), reading.text()
            if height:
                block |= reading.column(name, kind, height, names)
        if height:
            yield block


def read_first_columns(block: bytes, names: Names, count: int) -> Columns:
    """Parse the start of a block like `blocks_of`."""
    reading = _Reading(block)
    _width, height = reading.number(), reading.number()
    return dict(part for _ in range(count) for part in reading.column(reading.text(), reading.text(), height, names))


def read_last_times(block: bytes, name: str) -> NDArray[np.int64]:
    """Return a column of unix milliseconds, after which a block has only numbers. This skips its texts."""
    header = b"".join(bytes([len(text)]) + text.encode() for text in (name, _MILLISECONDS))
    return np.frombuffer(block, "<i8", count_rows(block), block.rindex(header) + len(header))


def count_rows(block: bytes) -> int:
    reading = _Reading(block)
    _width, height = reading.number(), reading.number()
    return height


def read_arrivals(block: bytes) -> tuple[list[int], int]:
    """Return the minutes of a block of arrivals in unix seconds, and the `arrived` of its segment in nanoseconds."""
    reading = _Reading(block)
    _width, height = reading.number(), reading.number()
    _tenant, _type = reading.text(), reading.text()
    reading.texts(Names())
    _minute, _type = reading.text(), reading.text()
    minutes = reading.array("<u4", height)
    _arrived, _type = reading.text(), reading.text()
    return sorted(set(minutes.tolist())), int(reading.array("<i8", height)[0])


def _member_types(kind: str) -> list[str]:
    """Return the types inside a ClickHouse type such as Tuple(a UInt8, b String), without the names of members."""
    inner = kind[kind.index("(") + 1 : -1]
    members = re.findall(r"(?:\w+ )?(\w+(?:\([^()]*\))?)(?:, |$)", inner)
    return list(members)


class _Reading:
    """Parser for a ClickHouse result in the format `Native`. at: position of the next value in bytes."""

    def __init__(self, answer: bytes) -> None:
        self._answer = answer
        self.at = 0

    def number(self) -> int:
        value, self.at = decode_varint(self._answer, self.at)
        return value

    def text(self) -> str:
        length = self.number()
        self.at += length
        return self._answer[self.at - length : self.at].decode("utf-8", "replace")

    def column(self, name: str, kind: str, height: int, names: Names) -> Iterator[tuple[str, NDArray[Any]]]:
        """Read a column of a ClickHouse result. Yields one or more arrays, each with its name."""
        if kind == "LowCardinality(String)":
            yield name, self.texts(names)
        elif kind == "String":
            yield name, names.numbers([self.text() for _ in range(height)])
        elif kind.startswith("Enum8("):
            yield name, self.array("i1", height)
        elif kind.startswith("Array("):
            yield name, self.matrix(_TYPES[kind[6:-1]], height)
        elif kind.startswith("Tuple("):
            for number, member in enumerate(_member_types(kind), 1):
                yield from self.column(f"{name}.{number}", member, height, names)
        elif kind.startswith("Map("):
            ends = self.array("<u8", height).astype(np.int64)
            yield f"{name}.lengths", np.diff(ends, prepend=0)
            for part, member in zip(("keys", "values"), _member_types(kind), strict=True):
                yield f"{name}.{part}", self.array(_TYPES[member], int(ends[-1]))
        else:
            yield name, self.array(_TYPES[kind], height)

    def matrix(self, kind: str, height: int) -> NDArray[Any]:
        """Read arrays of the same length as rows of a matrix. In the data, their end positions precede their values."""
        ends = self.array("<u8", height)
        return self.array(kind, int(ends[-1])).reshape(height, -1)

    def array(self, kind: str, length: int) -> NDArray[Any]:
        numbers = np.frombuffer(self._answer, kind, length, self.at)
        self.at += numbers.nbytes
        return numbers

    def texts(self, names: Names) -> NDArray[np.uint32]:
        """Read strings of the type LowCardinality, and return their numbers in `names`.

        The data consists of version, width of an index, dictionary, and the index of each row.
        """
        _, width, size = self.array("<u8", 3).tolist()
        numbers = names.numbers([self.text() for _ in range(size)])
        (height,) = self.array("<u8", 1).tolist()
        of_rows: NDArray[np.uint32] = numbers[self.array(_PLACES[width & 255], height)]
        return of_rows

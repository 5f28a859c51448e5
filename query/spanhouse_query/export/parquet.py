"""One Parquet file from the files that ClickHouse writes for the slices of an export.

A file is `PAR1`, its row groups, a footer with their positions, the length of this footer, and `PAR1` again. So two
files with 100 and 200 bytes of row groups become one: their row groups are copied as they are, the positions of the
second one grow by 100, and one footer lists them all. The numbers of the fields are those in `parquet.thrift`.
"""

from io import BytesIO

from spanhouse_storage.engine.interface import Settings

from spanhouse_query.export.thrift import I64, LIST, STRUCT, Struct, read_struct, write_struct

MEDIA_TYPE = "application/vnd.apache.parquet"
# These indexes would have further positions outside of the footer.
SETTINGS: Settings = {"output_format_parquet_write_page_index": 0, "output_format_parquet_write_bloom_filter": 0}

_MAGIC = b"PAR1"
_LENGTH_BYTES = 4
_FILE_ROWS, _FILE_GROUPS = 3, 4
_GROUP_COLUMNS, _GROUP_POSITIONS, _GROUP_ORDINAL = 1, (5,), 7
_COLUMN_POSITIONS, _COLUMN_DETAILS, _PAGE_POSITIONS = (2,), 3, (9, 10, 11)


class JoinedParquet:
    """Joins files with the same columns. Only their footers stay in memory."""

    def __init__(self) -> None:
        self._footer: Struct = {}
        self._groups: list[bytes] = []
        self._rows = 0
        self._size = 0

    @property
    def is_empty(self) -> bool:
        return not self._size

    def add(self, file: bytes) -> bytes:
        """Return the next bytes of the joined file."""
        footer_end = len(file) - len(_MAGIC) - _LENGTH_BYTES
        footer_start = footer_end - int.from_bytes(file[footer_end : -len(_MAGIC)], "little")
        self._footer = read_struct(BytesIO(file[footer_start:footer_end]))
        start = len(_MAGIC) if self._size else 0
        _, (_, groups) = self._footer[_FILE_GROUPS]
        self._groups += [write_struct(_move_group(group, self._size - start)) for group in groups]
        self._rows += self._footer[_FILE_ROWS][1]
        self._size += footer_start - start
        return file[start:footer_start]

    def finish(self) -> bytes:
        """Return the last bytes of the joined file. At least one file must have been added, for the columns."""
        totals: Struct = {_FILE_ROWS: (I64, self._rows), _FILE_GROUPS: (LIST, (STRUCT, self._groups))}
        footer = write_struct(self._footer | totals)
        return footer + len(footer).to_bytes(_LENGTH_BYTES, "little") + _MAGIC


def _move_group(group: Struct, distance: int) -> Struct:
    group.pop(_GROUP_ORDINAL, None)  # optional, and too short for over 32,767 groups
    _move(group, _GROUP_POSITIONS, distance)
    _, (_, columns) = group[_GROUP_COLUMNS]
    for column in columns:
        _move(column, _COLUMN_POSITIONS, distance)
        _move(column[_COLUMN_DETAILS][1], _PAGE_POSITIONS, distance)
    return group


def _move(struct: Struct, fields: tuple[int, ...], distance: int) -> None:
    for number in struct.keys() & fields:
        if position := struct[number][1]:  # 0 stands for none
            struct[number] = I64, position + distance

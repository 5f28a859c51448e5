"""Merging of small files in the spool.

Each file occupies whole blocks of the disk, and a request alone compresses badly: most of it equals the previous one.
"""

from __future__ import annotations

import gzip

from spanhouse_instrumentation.export.spool import Spool
from spanhouse_instrumentation.export.spool_file import SpoolFile

MAX_ITEMS = 4000  # from this number of points or spans, a request is not extended
_SMALL_BYTES = 32 << 10
_MIN_FILES = 16


def merge_small_files(spool: Spool) -> None:
    """Replace small files by one, if there are enough of them.

    They are removed last. A crash can therefore repeat their content, but not lose it.
    """
    small_files = [file for file in spool.list_unclaimed() if file.size < _SMALL_BYTES and file.spans < MAX_ITEMS]
    if len(small_files) < _MIN_FILES:
        return
    claimed_files: list[SpoolFile] = []
    bodies = []
    items = 0
    for file in small_files:
        if items < MAX_ITEMS and (claim := spool.claim(file)):
            claimed_files.append(claim[0])
            bodies.append(gzip.decompress(claim[1]))
            items += file.spans
    is_stored = len(bodies) > 1 and spool.store(gzip.compress(b"".join(bodies), compresslevel=6, mtime=0), items)
    for file in claimed_files:
        if is_stored:
            file.remove()
        else:
            file.release()

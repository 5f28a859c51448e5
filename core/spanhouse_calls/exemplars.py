"""Example traces for the edges of the service map, such as the trace of the slowest call."""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.columns import Table

from spanhouse_calls.groups import Integers


@dataclass(frozen=True, slots=True)
class Exemplars(Table):
    """Table of traces, from which examples for the edges of the service map are chosen.

    rank: the number by which traces are compared, such as the duration of a call. 0 if the row has no trace.
    A stream has a trace with the rank 0, so it is only chosen if there is no other.
    Methods that choose a trace for each group get the number of each row's group, and how many groups there are.
    """

    rank: NDArray[np.uint64]
    trace_id: NDArray[np.void]

    def greatest(self, group: Integers, groups: int) -> Exemplars:
        """Return the trace with the greatest rank in each group, and of several such traces the greatest trace id."""
        rank = np.zeros(groups, np.uint64)
        np.maximum.at(rank, group, self.rank)
        rows = np.flatnonzero(self.rank == rank[group])
        id_halves = self.trace_id[rows].view(">u8").reshape(-1, 2).astype(np.uint64)
        rows = rows[np.lexsort((id_halves[:, 1], id_halves[:, 0]))]
        trace_id = np.zeros(groups, "V16")
        trace_id[group[rows]] = self.trace_id[rows]  # the last one stays
        return Exemplars(rank, trace_id)

    def least(self, group: Integers, groups: int) -> Exemplars:
        """Return the trace with the least rank in each group. Rows without a trace are ignored."""
        return self._invert().greatest(group, groups)._invert()

    def median(self, group: Integers, groups: int) -> Exemplars:
        """Return the trace with the median rank in each group. The rank 0 only counts if the group has no other."""
        if not self.rank.all():
            rows = (self.rank > 0) | (np.bincount(group, self.rank > 0, groups) == 0)[group]
            if not rows.all():
                return self[rows].median(group[rows], groups)
        # Group and rank are sorted as one number. Durations of days are cut off if there are many groups.
        width = 63 - groups.bit_length()
        keys = np.minimum(self.rank, (1 << width) - 1).astype(np.int64) + (group << width)
        n = np.bincount(group, minlength=groups)
        groups_with_rows = np.flatnonzero(n)
        median = np.full(groups, -1)
        median[groups_with_rows] = np.sort(keys)[(np.cumsum(n) - n + (n - 1) // 2)[groups_with_rows]]
        rows = keys == median[group]
        return self[rows].greatest(group[rows], groups)

    def _invert(self) -> Exemplars:
        return replace(self, rank=np.where(self.rank > 0, np.uint64(1 << 63) - self.rank, np.uint64(0)))

"""Rendezvous hashing: each item goes to the agents that have the highest scores for it.

Only the lowest winning score of each item is kept. One comparison of two vectors then yields the items of any agent,
also of one that was not among the candidates.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple, TypeAlias

import numpy as np
import xxhash
from numpy.typing import NDArray

Scores: TypeAlias = NDArray[np.uint64]

_BLOCK = 65_536  # scores that are computed at once, so that they stay in the cache of the processor
_PREFERRED = np.uint64(1 << 63)


class Candidate(NamedTuple):
    """An agent, with the name of its failure domain."""

    id: str
    zone: str = ""


class Items:
    """Things that agents share.

    zones: if the items are agents themselves. Then candidates of other zones win, and no agent gets itself.
    """

    def __init__(self, names: Sequence[str], zones: Sequence[str] | None = None) -> None:
        self._keys = _hash(names, seed=1)
        self._agents = None if zones is None else (_hash(names), _hash(zones))

    def thresholds(self, candidates: Sequence[Candidate], count: int) -> Scores:
        """Return for each item the score with which an agent is among the `count` best candidates."""
        thresholds = np.ones(len(self._keys), np.uint64)
        if not candidates:
            return thresholds
        ids, zones = _hash(agent.id for agent in candidates), _hash(agent.zone for agent in candidates)
        height = max(1, _BLOCK // len(candidates))
        for start in range(0, len(thresholds), height):
            block = slice(start, start + height)
            scores = self._score(block, ids, zones)
            rows = np.arange(len(scores))
            for _ in range(count - 1):
                scores[rows, scores.argmax(axis=1)] = 0
            thresholds[block] = scores.max(axis=1, initial=1)
        return thresholds

    def scores(self, candidate: Candidate) -> Scores:
        return self._score(slice(None), _hash([candidate.id]), _hash([candidate.zone]))[:, 0]

    def _score(self, block: slice, ids: Scores, zones: Scores) -> Scores:
        """Return a row for each item of a block, with a column for each candidate."""
        # The high bits of the product of two random odd numbers are uniform.
        scores = self._keys[block, None] * ids
        if self._agents:
            own_ids, own_zones = self._agents
            scores >>= np.uint64(1)
            scores |= (own_zones[block, None] != zones) * _PREFERRED
            scores[own_ids[block, None] == ids] = 0
        return scores


def _hash(texts: Iterable[str], seed: int = 0) -> Scores:
    return np.fromiter((xxhash.xxh3_64_intdigest(text.encode(), seed) | 1 for text in texts), np.uint64)

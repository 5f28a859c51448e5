"""Rendezvous hashing: each item goes to the agents that have the highest scores for it.

Only the lowest winning score of each item is kept. One comparison of two vectors then yields the items of any agent,
also of one that was not among the candidates.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
import xxhash
from numpy.typing import NDArray

type Scores = NDArray[np.uint32]
"""32 bits are multiplied several times faster than 64. A rare tie gives an item to one more agent."""

_BLOCK = 65_536  # scores that are computed at once, so that they stay in the cache of the processor
_PREFERRED = np.uint32(1 << 31)


class Candidate(NamedTuple):
    """An agent, with the name of its failure domain."""

    id: str
    zone: str = ""


class Items:
    """Things that agents share.

    zones: if the items are agents themselves. Then candidates of other zones win, and no agent gets itself.
    """

    def __init__(self, names: Sequence[str], zones: Sequence[str] | None = None) -> None:
        self._keys = _hash_all(names, seed=1)
        self._agents = None if zones is None else (_hash_all(names), _hash_all(zones))

    def thresholds(self, candidates: Sequence[Candidate], count: int) -> Scores:
        """Return for each item the score with which an agent is among the `count` best candidates."""
        thresholds = np.ones(len(self._keys), np.uint32)
        if not candidates:
            return thresholds
        ids, zones = _hash_all(agent.id for agent in candidates), _hash_all(agent.zone for agent in candidates)
        height = max(1, _BLOCK // len(candidates))
        for start in range(0, len(thresholds), height):
            block = slice(start, start + height)
            scores = self._score((block, None), ids, zones)
            rows = np.arange(len(scores))
            for _ in range(count - 1):
                scores[rows, scores.argmax(axis=1)] = 0
            thresholds[block] = scores.max(axis=1, initial=1)
        return thresholds

    def scores(self, candidate: Candidate) -> Scores:
        return self._score((slice(None),), _hash(candidate.id), _hash(candidate.zone))

    def _score(self, items: tuple[slice | None, ...], ids: Scores | int, zones: Scores | int) -> Scores:
        """Return the scores of a vector of items for one candidate, or of a column of items for a row of candidates."""
        # The high bits of the product of two random odd numbers are uniform.
        scores: Scores = np.multiply(self._keys[items], ids)
        if self._agents:
            own_ids, own_zones = self._agents
            scores >>= 1
            scores |= (own_zones[items] != zones) * _PREFERRED
            scores[own_ids[items] == ids] = 0
        return scores


def _hash(text: str, seed: int = 0) -> int:
    return xxhash.xxh3_64_intdigest(text.encode(), seed) >> 32 | 1


def _hash_all(texts: Iterable[str], seed: int = 0) -> Scores:
    return np.fromiter((_hash(text, seed) for text in texts), np.uint32)

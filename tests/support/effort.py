"""How often expensive tests repeat: more often in `make test-release`, which sets CI_RELEASE=1."""

from __future__ import annotations

import os
from collections.abc import Collection
from itertools import cycle, islice, product
from typing import Any

IS_RELEASE = os.environ.get("CI_RELEASE") == "1"
# Only `make fuzz` tries new random inputs. Other runs repeat the same ones, so that a failure can be reproduced.
IS_FUZZING = "FUZZ_SECONDS" in os.environ


def examples(count: int) -> int:
    """Return the number of examples that a test tries: `count` before a release, otherwise a part of it."""
    if IS_RELEASE:
        return count
    return max(2, count // 4)


def combinations(*parameters: Collection[Any]) -> list[tuple[Any, ...]]:
    """Return all combinations of values before a release, otherwise the fewest that contain each value."""
    if IS_RELEASE:
        return list(product(*parameters))
    return list(islice(zip(*map(cycle, parameters), strict=True), max(map(len, parameters))))

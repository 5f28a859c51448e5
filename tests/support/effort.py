"""Expensive tests run with fewer examples, unless TEST_EFFORT=full is set, as in .ci/run."""

from __future__ import annotations

import os

FULL_EFFORT = os.environ.get("TEST_EFFORT") == "full"
# Only `make fuzz` tries new random inputs. Other runs repeat the same ones, so that a failure can be reproduced.
IS_FUZZING = "FUZZ_SECONDS" in os.environ


def examples(count: int) -> int:
    """Return the number of examples that Hypothesis tries: `count` with full effort, otherwise a quarter of it."""
    return count if FULL_EFFORT else max(3, count // 4)

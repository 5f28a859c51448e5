"""A test of whether samples follow a distribution."""

import math
from bisect import bisect_right

FALSE_FAILURE_PROBABILITY = 1e-10


def follows(samples, distribution, points):
    """Compare independent samples with a cumulative distribution function at some points.

    The limit is that of the Dvoretzky-Kiefer-Wolfowitz inequality, which holds for any number of samples.
    """
    ordered = sorted(samples)
    limit = math.sqrt(math.log(2 / FALSE_FAILURE_PROBABILITY) / (2 * len(ordered)))
    return all(abs(bisect_right(ordered, point) / len(ordered) - distribution(point)) <= limit for point in points)


def discrete_laplace(scale):
    """Return the cumulative distribution function for whole numbers."""
    ratio = math.exp(-1 / scale)
    return lambda value: (ratio**-value if value < 0 else 1 + ratio - ratio ** (value + 1)) / (1 + ratio)

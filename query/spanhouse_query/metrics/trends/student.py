"""Quantiles of Student's t-distribution, for confidence intervals from few points."""

import math
from statistics import NormalDist

_MAX_EXACT_DEGREES = 200


def two_sided_quantile(confidence: float, degrees: int) -> float:
    """Return the t for which a t-distributed variable lies in [-t, t] with the given probability.

    degrees: degrees of freedom. The error is below 1e-9 up to 200 degrees of freedom, and below 1e-6 beyond (Abramowitz
    and Stegun, 26.7).
    """
    if degrees > _MAX_EXACT_DEGREES:
        return _approximate(NormalDist().inv_cdf((1 + confidence) / 2), degrees)
    low, high = 0.0, 1.0
    while _probability(high, degrees) < confidence:
        low, high = high, high * 2
    for _ in range(100):
        middle = (low + high) / 2
        low, high = (middle, high) if _probability(middle, degrees) < confidence else (low, middle)
    return high


def _probability(t: float, degrees: int) -> float:
    """Return the probability that a t-distributed variable lies in [-t, t]."""
    angle = math.atan(t / math.sqrt(degrees))
    sine, cosine = math.sin(angle), math.cos(angle)
    odd = degrees % 2
    term = cosine if odd else 1.0
    total = 0.0
    for k in range(1 + odd, degrees, 2):
        total += term
        term *= cosine * cosine * k / (k + 1)
    return 2 / math.pi * (angle + sine * total) if odd else sine * total


def _approximate(z: float, degrees: int) -> float:
    """Approximate a quantile of Student's t-distribution by a series in powers of 1 / degrees.

    z: the same quantile of the normal distribution.
    """
    first = (z**3 + z) / 4
    second = (5 * z**5 + 16 * z**3 + 3 * z) / 96
    third = (3 * z**7 + 19 * z**5 + 17 * z**3 - 15 * z) / 384
    return z + first / degrees + second / degrees**2 + third / degrees**3

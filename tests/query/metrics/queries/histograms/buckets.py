import bisect
import math
from fractions import Fraction


def count_by_bucket(bounds, observations):
    """Count observations up to and including each bound, as OpenTelemetry defines it."""
    counts = [0] * (len(bounds) + 1)
    for value in observations:
        counts[bisect.bisect_left(bounds, value)] += 1
    return counts


def index_of(magnitude, scale):
    """Return the bucket by exact arithmetic: the largest i with 2^(i 2^-scale) < magnitude."""
    if scale <= 0:
        exponent = math.frexp(magnitude)[1] - 1 - (math.frexp(magnitude)[0] == 0.5)
        return int(exponent >> -scale)
    power = Fraction(magnitude) ** (2**scale)
    exponent = power.numerator.bit_length() - power.denominator.bit_length()
    while Fraction(2) ** exponent >= power:
        exponent -= 1
    while Fraction(2) ** (exponent + 1) < power:
        exponent += 1
    return int(exponent)

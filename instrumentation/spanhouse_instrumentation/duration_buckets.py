"""Bucket bounds for histograms of seconds. Those that OpenTelemetry uses by default (0, 5, 10, …) suit milliseconds."""

# No step exceeds a quarter, which limits the error of a percentile. 1, 2.5, 5 and 7.5 are OpenTelemetry's usual bounds.
_STEPS = (1, 1.2, 1.5, 1.8, 2.2, 2.5, 3, 3.6, 4.3, 5, 6, 7.5, 9)

DURATION_BOUNDS = (*(float(f"{step}e{exponent}") for exponent in range(-5, 4) for step in _STEPS), 10_000.0)
"""From 10 microseconds to almost three hours."""

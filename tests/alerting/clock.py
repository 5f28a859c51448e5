import time

# Noon of yesterday in unix milliseconds. Tests that begin near it meet the same full hours and days in every run.
NOON = (time.time_ns() // 10**6 // 86_400_000 - 1) * 86_400_000 + 12 * 3_600_000

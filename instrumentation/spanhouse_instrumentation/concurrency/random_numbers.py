"""Random numbers for OpenTelemetry that are independent of the program's.

With the shared generator, a program that sets a seed would get other numbers, and the same trace ids in each run.
"""

from __future__ import annotations

import os
from random import Random

from spanhouse_instrumentation.import_hooks import when_imported


class _ProcessRandom(Random):
    _pid = 0

    def getrandbits(self, bits: int, /) -> int:
        # Servers that fork in C may not call the hooks of `os.register_at_fork`.
        if self._pid != os.getpid():
            self.seed()
            self._pid = os.getpid()
        return super().getrandbits(bits)


def separate_random_numbers() -> None:
    generator = _ProcessRandom()
    when_imported("opentelemetry.sdk.trace.id_generator", lambda module: setattr(module, "random", generator))
    exemplars = "opentelemetry.sdk.metrics._internal.exemplar.exemplar_reservoir"
    when_imported(exemplars, lambda module: setattr(module, "randrange", generator.randrange))

"""Direct access to the collector in the same process, which stores traces and metrics about the server itself."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

type AcceptRequest = Callable[[bytes], Coroutine[Any, Any, None]]


class LocalCollector:
    """Passes telemetry from other threads to the function `accept` of the collector, on the current event loop."""

    def __init__(self, accept: AcceptRequest) -> None:
        self._accept = accept
        self._loop = asyncio.get_running_loop()

    def __str__(self) -> str:
        return "the collector in this process"

    def send(self, body: bytes, timeout: float) -> None:
        """Store an OTLP request. Raises an exception if the collector does not accept it within `timeout` seconds."""
        future = asyncio.run_coroutine_threadsafe(self._accept(body), self._loop)
        try:
            future.result(timeout)
        finally:
            future.cancel()

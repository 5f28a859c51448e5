"""The driver's client for chDB. Import this module after `import_chdb`, because it imports chDB."""

from __future__ import annotations

from typing import Any

from clickhouse_connect.driver._chdbclient import ChdbClient


class EmbeddedClient(ChdbClient):
    """A client that can adopt what an earlier one has learned about the engine: its version and all its settings.

    Asking for these takes most of the time to open a client.
    """

    def __init__(self, earlier: object, **options: Any) -> None:
        self._handshake: Any = getattr(earlier, "_handshake", None)
        super().__init__(**options)

    def _init_common_settings(self, tz_source: Any) -> None:
        if self._handshake is None:
            super()._init_common_settings(tz_source)
        else:
            self._apply_init_result(self._handshake)

    def _apply_init_result(self, result: Any) -> None:
        self._handshake = result
        super()._apply_init_result(result)

"""What the agent needs for requests to collectors: its key, its tenant and its certificates."""

from __future__ import annotations

import re
import time
from contextlib import suppress
from pathlib import Path

from spanhouse_instrumentation.export.destination import Destination

from spanhouse_agent import __version__

_KEY = re.compile(r"[!-~]+")


def read_key(path: Path) -> str:
    """Return the key in a file; raise ValueError with the cause, and without the content, if there is none."""
    try:
        key = path.read_text("utf-8-sig", errors="replace").strip()
    except OSError as error:
        raise ValueError(f"cannot read {path}: {error.strerror}") from None
    if not _KEY.fullmatch(key):
        raise ValueError(f"{path} must contain only the key, on one line" if key else f"{path} is empty")
    return key


class CollectorAccess:
    """The credentials for all collectors, and the time of their last response. Raises ValueError without a key."""

    def __init__(
        self,
        *,
        key_file: Path | None = None,
        tenant: str = "",
        ca_file: Path | None = None,
        tls_cert: Path | None = None,
        tls_key: Path | None = None,
        timeout: float = 10.0,
    ) -> None:
        self.is_enrolled = False  # whether a collector has confirmed that the key is the token of this host
        self._key_file = key_file
        self._key = read_key(key_file) if key_file else ""
        self._tenant = tenant
        self._timeout = timeout
        self._ca_file, self._tls_cert, self._tls_key = (str(path or "") for path in (ca_file, tls_cert, tls_key))
        self._responded_at = time.monotonic()

    def destination(self, url: str) -> Destination:
        """Return how to send a request to a URL, with the key that the file contains now."""
        headers = {"user-agent": f"spanhouse-agent/{__version__}"}
        if self._key_file:
            with suppress(ValueError):  # the file may be missing or empty while it is replaced
                self._key = read_key(self._key_file)
            headers["authorization"] = f"Bearer {self._key}"
        if self._tenant:
            headers["x-scope-orgid"] = self._tenant
        return Destination(
            url=url,
            headers=headers,
            timeout=self._timeout,
            certificate=self._ca_file,
            client_certificate=self._tls_cert,
            client_key=self._tls_key,
            uses_system_proxy=False,
        )

    def remove_key(self, text: str) -> str:
        """Return a text without the key, which a server may quote in an error."""
        return text.replace(self._key, "[key]") if self._key else text

    def record_response(self) -> None:
        self._responded_at = time.monotonic()

    def seconds_since_response(self) -> float:
        """Return the time since any collector responded, even with an error, or else since the start."""
        return time.monotonic() - self._responded_at


def visible_url(url: str) -> str:
    """Return a URL without user, password and query."""
    return Destination(url=url).name

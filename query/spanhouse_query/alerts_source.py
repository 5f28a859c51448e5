"""What the query service shows of alerting, which is a package above it."""

from typing import Any, Protocol


class AlertsSource(Protocol):
    """The state of alerting in this process. Both methods answer from memory."""

    def revision(self, tenant: str) -> str:
        """Return a string that changes with the state of a tenant. Each open stream calls this every second."""

    def status(self, tenant: str) -> dict[str, Any]:
        """Return the health of alerting as JSON, with the receivers that fail."""

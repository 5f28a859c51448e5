"""Errors of access control. Their messages are meant for the client."""

from typing import Literal

INVALID_CREDENTIALS = "the API token is unknown, has expired or was revoked"


class AccessError(Exception):
    """Base class of these errors."""


class Unauthenticated(AccessError):
    """The client has no valid credentials."""


class Forbidden(AccessError):
    """The client may not perform an action."""


class TooManyAttempts(AccessError):
    """An address has sent too many wrong passwords. retry_after: seconds until its next try."""

    def __init__(self, retry_after: int) -> None:
        super().__init__(f"too many wrong passwords came from this address; try again in {retry_after} s")
        self.retry_after = retry_after


class InvalidValue(AccessError, ValueError):
    """A name, role or password is not acceptable."""


class NotFound(AccessError):
    """There is no user or token with a name."""


class Conflict(AccessError):
    """A user or token with a name exists already."""


class ProviderError(Exception):
    """A sign-in at the provider has failed. The client gets only the code; the message is for the log."""

    def __init__(self, code: Literal["unavailable", "refused", "expired", "invalid"], message: str) -> None:
        super().__init__(message)
        self.code = code

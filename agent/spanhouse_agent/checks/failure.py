"""The causes of results that are down or unknown."""

from __future__ import annotations

import errno
import os
import ssl
from typing import Literal, TypeAlias, get_args

_TargetError: TypeAlias = Literal[
    "dns", "refused", "unreachable", "timeout", "closed", "tls", "certificate", "protocol", "status", "content", "slow",
    "kafka", "lag", "proxy",
]  # fmt: skip
_AgentError: TypeAlias = Literal[
    "not_allowed", "file", "permission", "resources", "unsupported", "invalid", "late", "isolated", "internal"
]
_AGENT_ERRORS = frozenset(get_args(_AgentError))
_PASSING_AGENT_ERRORS = frozenset({"resources", "late", "isolated"})
_SILENCE = frozenset({"dns", "refused", "unreachable", "timeout"})
_EXHAUSTED = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM, errno.EADDRNOTAVAIL})


class Failure(Exception):
    """The reason why a check did not succeed. The message never contains a secret."""

    def __init__(self, type: _TargetError | _AgentError, message: str) -> None:
        super().__init__(message)
        self.type = type
        self.message = message

    @property
    def is_unknown(self) -> bool:
        """Whether the cause is in the agent, so that the failure says nothing about the target."""
        return self.type in _AGENT_ERRORS

    @property
    def needs_correction(self) -> bool:
        """Whether the agent cannot run the check until somebody changes the check, the agent or its host."""
        return self.is_unknown and self.type not in _PASSING_AGENT_ERRORS

    @property
    def is_response(self) -> bool:
        """Whether the target was reached. A refusal may come from a firewall of the agent's own host."""
        return not self.is_unknown and self.type not in _SILENCE


def describe_error(error: OSError, peer: str) -> Failure:
    """Return the failure for an error of a socket that is connected to `peer`."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return Failure("certificate", f"the certificate of {peer} is not valid: {error.verify_message}")
    if isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError | ConnectionResetError | BrokenPipeError):
        return Failure("closed", f"{peer} closed the connection")
    if isinstance(error, ssl.SSLError):
        return Failure("tls", f"TLS with {peer} failed: {(error.reason or str(error)).lower().replace('_', ' ')}")
    if isinstance(error, ConnectionRefusedError):
        return Failure("refused", f"{peer} refused the connection")
    if isinstance(error, TimeoutError):
        return Failure("timeout", f"{peer} does not respond")
    cause = os.strerror(error.errno).lower() if error.errno else str(error)
    if error.errno in _EXHAUSTED:
        return Failure("resources", f"the agent cannot open a connection to {peer}: {cause}")
    if isinstance(error, PermissionError):
        return Failure("permission", f"the agent's host does not let it reach {peer}: {cause}")
    return Failure("unreachable", f"cannot reach {peer}: {cause}")

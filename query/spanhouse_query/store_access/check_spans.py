"""The spans of checks, which are stored like those of a service, but do not count as one."""

from typing import Annotated, Literal

from pydantic import Field

AGENT_SERVICE = "spanhouse-agent"
"""The service name of agents. All its spans are runs of checks."""
IS_NO_CHECK = f"service != '{AGENT_SERVICE}'"

ChecksParameter = Annotated[
    Literal["true", "false"], Field(description=f"true: count the runs of checks as the service {AGENT_SERVICE}.")
]

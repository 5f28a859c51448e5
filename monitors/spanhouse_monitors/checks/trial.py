"""Endpoint that runs a check once before it is saved, with the program and the options of the local agent."""

import json
import sys
from importlib.util import find_spec
from typing import Literal

import anyio
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Answer, Endpoint, conflict
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.http_api import PutCheckParameters, with_stored_secrets

LOCAL_LOCATION = "local"
# -P: without it, modules in the working directory would replace installed ones.
AGENT_COMMAND = (sys.executable, "-P", "-m", "spanhouse_agent")
_MAX_RUNNING = 4


class CheckTrial(Answer):
    """Result of one attempt of a check."""

    state: Literal["up", "down", "unknown"]
    error: str | None = Field(description="The `error.type` of a failure.")
    message: str | None = Field(description="Cause of a failure.")
    status: int | None = Field(description="Status of the last HTTP response.")
    duration_ns: int
    phases_ns: dict[str, int]


class Trials:
    """Runs only checks that the local agent would run if they were stored, so a test reaches no other targets."""

    def __init__(self, catalogue: Catalogue) -> None:
        self.has_local_agent = False
        self._catalogue = catalogue
        self._running = anyio.Semaphore(_MAX_RUNNING)

    async def try_check(self, context: RequestContext, parameters: PutCheckParameters) -> CheckTrial:
        tenant = context.reader.tenant
        stored = self._catalogue.of(tenant).get(parameters.name)
        definition = with_stored_secrets(parameters.body, stored if stored and stored.source == "api" else None)
        check = Check.define(parameters.name, definition, "api")
        if obstacle := self._find_obstacle(tenant, check):
            raise conflict(f"the check cannot be tested here, because {obstacle}")
        async with self._running:
            # The standard input keeps secrets out of the list of processes.
            document = json.dumps(check.for_agent()).encode()
            process = await anyio.run_process([*AGENT_COMMAND, "try", "--json"], input=document, check=False)
        if not process.stdout:
            raise conflict(f"the local agent cannot run the check: {process.stderr.decode(errors='replace').strip()}")
        return CheckTrial.model_validate_json(process.stdout)

    def _find_obstacle(self, tenant: str, check: Check) -> str:
        if check.schedule:
            return "it is a heartbeat; save it, and let its job report"
        if not self.has_local_agent or find_spec("spanhouse_agent") is None:
            return "this server has no local agent; save it, and your agents run it"
        if tenant != DEFAULT_TENANT:
            return f"the local agent belongs to the tenant {DEFAULT_TENANT}; save it, and your agents run it"
        if check.locations and LOCAL_LOCATION not in check.locations:
            return f"its locations do not include {LOCAL_LOCATION!r}; save it, and their agents run it"
        return ""


ENDPOINTS = [
    Endpoint(
        "POST /checks/{name}/test",
        Trials.try_check,
        "Run a check once without saving it",
        Action.CHANGE_CHECKS,
        is_query=False,
    )
]

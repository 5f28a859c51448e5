"""Whether the agent can run each of its checks, found without waiting for a run.

A daily check with a missing secret file would otherwise look fine for a day. So each new or changed check gets a dry
run: the real probe loads its library, reads its files and applies `targets`, but gets no address to connect to.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.probe import probe
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Address, Targets, parse_address

_RETRY_SECONDS = 15


class CheckReadiness(NamedTuple):
    """digest: of the definition that the agent has. problem: why it cannot run the check, or nothing."""

    digest: int
    problem: str


class _DryResolver(Resolver):
    async def resolve(self, host: str, *, is_name_server: bool = False) -> list[Address]:
        if parse_address(host) or not self._targets.allows_name(host):  # otherwise a lookup would decide nothing
            await super().resolve(host, is_name_server=is_name_server)
        raise ConnectionAbortedError("a dry run makes no connection")


class Readiness:
    """checks: by name. It lacks those that watch peers, which have no digest."""

    def __init__(self, targets: Sequence[str]) -> None:
        self.checks: dict[str, CheckReadiness] = {}
        self._resolver = _DryResolver(Targets(targets))
        self._documents: dict[str, Mapping[str, Any]] = {}
        self._failed_dry_runs: set[str] = set()
        self._has_changed = asyncio.Event()

    def update(self, documents: Sequence[Mapping[str, Any]]) -> None:
        """Replace the checks, and forget what is known about those that have changed."""
        self._documents = {document["name"]: document for document in documents if "digest" in document}
        digests = {name: document["digest"] for name, document in self._documents.items()}
        self.checks = {name: known for name, known in self.checks.items() if known.digest == digests.get(name)}
        self._failed_dry_runs.intersection_update(self.checks)
        self._has_changed.set()

    def record(self, check: Check, failure: Failure | None) -> None:
        """Record the result of a real run, which also finds problems in later steps and in responses."""
        known = self.checks.get(check.name)
        if failure and failure.is_unknown and not failure.needs_correction:  # a late run, say, shows nothing
            return
        if known and known.digest == check.digest and known.problem != _problem(failure):
            self.checks[check.name] = CheckReadiness(check.digest, _problem(failure))
            self._failed_dry_runs.discard(check.name)

    async def run(self) -> None:
        """Try the new checks, and those with a problem until it is solved."""
        while True:
            self._has_changed.clear()
            for name, document in self._documents.items():
                if name not in self.checks or self.checks[name].problem:
                    await self._refresh(name, document)
            with suppress(TimeoutError):
                await asyncio.wait_for(self._has_changed.wait(), _RETRY_SECONDS)

    async def _refresh(self, name: str, document: Mapping[str, Any]) -> None:
        problem = await self._dry_run(document)
        if self._documents.get(name) != document:
            return
        # A dry run that passes says nothing about a problem that only a real run has found.
        if problem or name in self._failed_dry_runs or name not in self.checks:
            self.checks[name] = CheckReadiness(document["digest"], problem)
        if problem:
            self._failed_dry_runs.add(name)
        else:
            self._failed_dry_runs.discard(name)

    async def _dry_run(self, document: Mapping[str, Any]) -> str:
        await asyncio.sleep(0)  # most dry runs never wait, so thousands of them would delay the real ones
        try:
            attempt = Attempt(Check.parse(document), self._resolver)
        except ValueError as error:
            return f"the agent cannot schedule the check: {error}"
        await probe(attempt)
        return _problem(attempt.failure)


def _problem(failure: Failure | None) -> str:
    return failure.message if failure and failure.needs_correction else ""

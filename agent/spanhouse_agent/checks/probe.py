"""Execution of one attempt of a check of any type."""

from __future__ import annotations

import asyncio
import importlib.util
import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import cache
from typing import TypeAlias

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.failure import Failure, describe_error
from spanhouse_agent.checks.http import check_http
from spanhouse_agent.checks.http_steps import check_steps
from spanhouse_agent.checks.ping import check_ping, may_ping
from spanhouse_agent.checks.tcp import check_tcp

logger = logging.getLogger(__name__)

Probe: TypeAlias = Callable[[Attempt], Awaitable[None]]

_PROBES: dict[str, Probe] = {"http": check_http, "tcp": check_tcp, "tls": check_tcp, "ping": check_ping}
# The module, the function and the library of the types that are imported on demand.
_KAFKA = "kafka", "check_kafka", "aiokafka~=0.15.0"
_LAZY_PROBES = {
    "kafka_producer": _KAFKA,
    "kafka_consumer": _KAFKA,
    "dns": ("dns_records", "check_dns", "dnspython"),
    "grpc": ("grpc_health", "check_grpc", "h2"),
}
_UNFINISHED = {
    "resolve": "no answer from DNS for",
    "connect": "no connection to",
    "tls": "no TLS handshake with",
    "processing": "no response from",
    "transfer": "no complete response from",
}


def find_capabilities() -> list[str]:
    """Return the types of checks that this agent can run now."""
    capabilities = {*_PROBES, *_LAZY_PROBES}
    if not may_ping():
        capabilities.remove("ping")
    with suppress(OSError):  # the search needs a file descriptor
        if not importlib.util.find_spec("aiokafka"):  # the only optional library; an import would cost memory
            capabilities -= {"kafka_producer", "kafka_consumer"}
    return sorted(capabilities)


async def probe(attempt: Attempt, run: Probe | None = None) -> None:
    """Run an attempt within the timeout of its check, and record its measurements and its failure in it.

    run: replaces the probe for the type of the check.
    """
    check, timeout = attempt.check, asyncio.timeout(None)
    try:
        if run is None:
            run = check_steps if check.steps and check.type == "http" else await _find_probe(check.type)
        async with timeout:
            timeout.reschedule(asyncio.get_running_loop().time() + check.timeout_ms / 1000)
            await run(attempt)
    except Failure as failure:
        attempt.failure = failure.with_traceback(None)
    except OSError as error:
        attempt.failure = _describe_timeout(attempt) if timeout.expired() else describe_error(error, attempt.peer)
    except Exception as error:
        logger.exception("check %r failed because of an error in the agent; reporting it as unknown", check.name)
        attempt.failure = Failure("internal", f"the agent raised {type(error).__name__}, see its log")
    attempt.begin(attempt.phase)
    if attempt.failure:
        attempt.failure = _exhaustion() or attempt.failure
        if attempt.steps:
            step = attempt.steps[-1][1]
            step.failure = attempt.failure
            attempt.failure = Failure(step.failure.type, f"step {step.check.name!r}: {step.failure.message}")
    elif (limit := check.expect.within_ms) is not None and attempt.duration * 1000 > limit:
        attempt.failure = Failure("slow", f"the check took {attempt.duration * 1000:.0f} ms, more than {limit:g} ms")


async def _find_probe(check_type: str) -> Probe:
    if check_type in _LAZY_PROBES:
        return await asyncio.to_thread(_import_probe, check_type)
    if check_type not in _PROBES:
        raise Failure("unsupported", f"this version of the agent has no checks of the type {check_type!r}")
    return _PROBES[check_type]


@cache
def _import_probe(check_type: str) -> Probe:
    """Import a probe with its library, which takes long enough to make the event loop late."""
    module, function, library = _LAZY_PROBES[check_type]
    try:
        run: Probe = getattr(importlib.import_module(f"spanhouse_agent.checks.{module}"), function)
    except ImportError:
        raise Failure("unsupported", f"checks of this type need a library: pip install '{library}'") from None
    return run


def _describe_timeout(attempt: Attempt) -> Failure:
    if attempt.phase is None:
        return Failure("late", "the timeout passed while the agent was loading authorities or searching the body")
    return Failure(
        "timeout", f"{_UNFINISHED[attempt.phase]} {attempt.peer} within {attempt.check.timeout_ms / 1000:g} s"
    )


def _exhaustion() -> Failure | None:
    """Detect a lack of file descriptors, which the C library may report as a host name that does not exist."""
    try:
        os.close(os.open(os.devnull, os.O_RDONLY))
    except OSError as error:
        return Failure("resources", f"the agent cannot open a file or connection: {str(error.strerror).lower()}")
    return None

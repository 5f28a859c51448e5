"""Routing of the resources of a request to the tenants that an attribute names (docs/reference/ingest.md).

Rejected resources count for the tenant that the request would have without `tenant_attribute`, or else for the first
tenant of its token.
"""

import asyncio
import re
import time
from dataclasses import replace

import xxhash
from spanhouse_storage.tenant import OWN_TENANT, TENANT_HEADER, TENANT_PATTERN

from spanhouse_collector.admission.authentication import Admission, EnrolledAgent, Routing
from spanhouse_collector.admission.recent_requests import RecentRequests, request_key
from spanhouse_collector.admission.resource_groups import group_resources
from spanhouse_collector.agent_data import restrict_to_host
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import Forbidden, MalformedRequest, PayloadTooLarge, RequestError, too_many_items
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.signals import LOGS, Arrival, Repairs, ValidationResult
from spanhouse_collector.validation.request import validate_request

_INLINE_BYTES = 1 << 16
_MAX_VALUES = 1000
_MAX_REASONS = 3


class Router:
    """Passes the requests of one endpoint to the receiver, in parts if they are for several tenants."""

    def __init__(self, receiver: Receiver, config: CollectorConfig) -> None:
        self._receiver = receiver
        self._max_items = config.max_items
        self._recent_logs = RecentRequests(10_000)

    async def accept(self, request: Request, admission: Admission) -> ValidationResult:
        """Store the parts of a request that its sender may send, and report the others. Raises RequestError."""
        if admission.agent:
            request = await self._restrict(request, admission.agent)
        if (routing := admission.routing) is None:
            return await self._receiver.accept(request)
        errors: list[RequestError] = []
        try:
            if (size := len(request.body)) < _INLINE_BYTES:
                parts = self._split(request, routing, errors)
            else:
                parts = await self._receiver.executor.run(request.tenant, size, self._split, request, routing, errors)
        finally:
            if any(isinstance(error, Forbidden) for error in errors):
                routing.record_refusal()
        if len(parts) == 1:
            return await self._receiver.accept(parts[0])
        # Nothing is written before all parts have passed, because an error makes the sender repeat or drop them all.
        for part in parts:
            if part.body:
                self._receiver.check_rate(part.signal, part.tenant)
        is_retry = self._recognize_retry(request)
        prepared_parts = [await self._receiver.prepare(replace(part, is_retry=is_retry)) for part in parts]
        if sum(part.valid_request.total.items for part in prepared_parts) > self._max_items:
            raise too_many_items(self._max_items, request.signal.item_name)
        return ValidationResult.total(await asyncio.gather(*map(self._receiver.store, prepared_parts)))

    async def _restrict(self, request: Request, agent: EnrolledAgent) -> Request:
        size = len(request.body)
        try:
            allowed = await self._receiver.executor.run(request.tenant, size, restrict_to_host, request, agent.permit)
        except RequestError as error:
            self._receiver.charge_invalid_body(request.signal, request.tenant, size)
            if isinstance(error, Forbidden):
                agent.record_refusal()
            raise
        if allowed.omitted:
            agent.record_refusal()
        return allowed

    def _split(self, request: Request, routing: Routing, errors: list[RequestError]) -> list[Request]:
        """Return a request for each tenant, and one without a body for the rest. Add refusals to `errors`."""
        groups = group_resources(request.body, routing.attribute) if request.groups is None else request.groups
        if len(groups) > _MAX_VALUES:
            raise PayloadTooLarge(f"the request has more than {_MAX_VALUES} values of {routing.attribute}")
        bodies: dict[str, bytes] = {}
        refused_bodies = []
        for value, body in groups.items():
            if error := _find_error(value, routing):
                errors.append(error)
                refused_bodies.append(body)
            else:
                tenant = value or routing.default_tenant
                bodies[tenant] = bodies.get(tenant, b"") + body
        if errors and not bodies:
            raise errors[0]
        parts = [Request(request.signal, tenant, request.transport, body) for tenant, body in bodies.items()]
        omissions = [request.omitted] if request.omitted and request.omitted.items else []
        if errors:
            omissions.append(self._describe_refusal(request, b"".join(refused_bodies), errors))
        if omissions or not parts:
            parts.append(replace(request, body=b"", repairs=Repairs(), omitted=ValidationResult.total(omissions)))
        return [replace(parts[0], repairs=request.repairs), *parts[1:]]

    def _describe_refusal(self, request: Request, body: bytes, errors: list[RequestError]) -> ValidationResult:
        items = validate_request(request.signal, body, self._max_items, Arrival(time.time_ns())).total.items
        reasons = "; ".join(map(str, errors[:_MAX_REASONS]))
        message = f"rejected {items} {request.signal.item_name}: {reasons}"
        return ValidationResult(items, items, message)

    def _recognize_retry(self, request: Request) -> bool:
        """Return whether a request of logs is a retry. A single part may have too few times to tell."""
        if request.signal is not LOGS:
            return False
        key = request_key(request.tenant, xxhash.xxh3_128_digest(request.body))
        is_known = key in self._recent_logs
        self._recent_logs.add(key)
        return is_known and not LOGS.may_recur(request.body)


def _find_error(value: str, routing: Routing) -> RequestError | None:
    if value == OWN_TENANT or (value and not re.fullmatch(TENANT_PATTERN, value)):
        return MalformedRequest(
            f"{routing.attribute} is no valid tenant (1 to 64 letters, digits and . _ -, beginning with a letter or "
            f"digit): {value!r:.80}"  # last, because privacy rules cut a message where it quotes the request
        )
    tenant = value or routing.default_tenant
    if tenant in routing.tenants or None in routing.tenants:
        return None
    return Forbidden(
        f"the key or token may not send to the tenant {tenant}, to which data {'with this' if value else 'without'} "
        f"{routing.attribute} belongs; use a token with the role sender for it, or name a tenant in {TENANT_HEADER}"
    )

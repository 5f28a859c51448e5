"""Renaming of services whose name is only unique within their `service.namespace` (docs/reference/ingest.md).

This happens before the write-ahead log, so that a repeated insert stores the same rows, and no table or query needs
the namespace. Protobuf's C parser extracts the resources of a request without decoding its spans.
"""

import logging
from typing import Any

import xxhash
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.message import DecodeError
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from opentelemetry.proto.resource.v1.resource_pb2 import Resource

from spanhouse_collector.admission.service_claims import ServiceClaims

logger = logging.getLogger(__name__)

ORIGINAL_NAME = "spanhouse.original_service_name"
_MAX_RESOURCES = 20_000
_MAX_CACHED_LENGTH = 512
_MAX_REPORTS = 1000
_NOT_NAMESPACED = ("", "")


def create_request_type(*, merges_parts: bool) -> Any:
    """Create a type for OTLP requests whose resources stay bytes. merges_parts: read all parts as one."""
    file = descriptor_pb2.FileDescriptorProto(name="resources.proto", syntax="proto3")
    parts = file.message_type.add(name="Request").field.add(name="parts", number=1, type_name=".Part")
    parts.type, parts.label = parts.TYPE_MESSAGE, parts.LABEL_OPTIONAL if merges_parts else parts.LABEL_REPEATED
    resources = file.message_type.add(name="Part").field.add(name="resources", number=1)
    resources.type, resources.label = resources.TYPE_BYTES, resources.LABEL_REPEATED
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("Request"))


_MergedRequest, _Request = create_request_type(merges_parts=True), create_request_type(merges_parts=False)


class ServiceNames:
    """Stores services as `namespace/name`. Thread-safe.

    claims: the namespaces that keep the plain name; None to rename all services that have a namespace.
    """

    def __init__(self, claims: ServiceClaims | None) -> None:
        self._claims = claims
        self._identities: dict[int, tuple[str, str]] = {}
        self._reported: set[int] = set()

    def qualify(self, tenant: str, body: bytes, *, may_claim: bool = True) -> bytes:
        """Return a valid request of traces or logs with the names to store. Most requests are returned unchanged.

        may_claim: False for logs, because their shipper may report another namespace than the service itself.
        """
        try:
            resources = dict.fromkeys(_MergedRequest.FromString(body).parts.resources)
        except DecodeError:  # only spanhouse-native has read it before
            return body
        renamed = {own: _rename(own) for own in resources if self._needs_namespace(tenant, own, may_claim)}
        if not renamed:
            return body
        request = _Request.FromString(body)
        for part in request.parts:
            part.resources[:] = [renamed.get(resource, resource) for resource in part.resources]
        return bytes(request.SerializeToString())

    def _needs_namespace(self, tenant: str, resource: bytes, may_claim: bool) -> bool:
        name, namespace = self._identify(resource)
        if not namespace or self._claims is None:
            return bool(namespace)
        owner = (self._claims.claim if may_claim else self._claims.find_owner)(tenant, name, namespace)
        if owner != namespace:
            self._report(tenant, name, namespace, owner)
        return owner != namespace

    def _identify(self, resource: bytes) -> tuple[str, str]:
        key = xxhash.xxh3_128_intdigest(resource)
        identity = self._identities.get(key)
        if identity is None:
            identity = _read_identity(resource)
            if len(self._identities) >= _MAX_RESOURCES:
                self._identities.clear()
            if sum(map(len, identity)) <= _MAX_CACHED_LENGTH:
                self._identities[key] = identity
        return identity

    def _report(self, tenant: str, name: str, namespace: str, owner: str) -> None:
        key = hash((tenant, name, namespace))
        if key not in self._reported and len(self._reported) < _MAX_REPORTS:
            self._reported.add(key)
            logger.info(
                "the service name %r is used in the namespace %r: storing that of %.255r as %.255r",
                name,
                owner,
                namespace,
                f"{namespace}/{name}",
                extra={"tenant": tenant},
            )


def _read_identity(resource: bytes) -> tuple[str, str]:
    """Return name and namespace of a service, or empty strings if one is missing or the name has the namespace."""
    try:
        message = Resource.FromString(resource)
    except DecodeError:
        return _NOT_NAMESPACED
    name, namespace = (_find(message, key).string_value for key in ("service.name", "service.namespace"))
    return (name, namespace) if name and namespace and not name.startswith(f"{namespace}/") else _NOT_NAMESPACED


def _rename(resource: bytes) -> bytes:
    message = Resource.FromString(resource)
    value = _find(message, "service.name")
    name = value.string_value
    value.string_value = f"{_find(message, 'service.namespace').string_value}/{name}"
    message.attributes.add(key=ORIGINAL_NAME).value.string_value = name
    return message.SerializeToString()


def _find(resource: Resource, key: str) -> AnyValue:
    return next((attribute.value for attribute in resource.attributes if attribute.key == key), AnyValue())

"""Services that host names stand for, by the conventions of Kubernetes and Istio.

A call to a service that is down has no server span, only an address such as `stock.shop.svc.cluster.local:8080`. The
service map must show it on the edge to `stock`, and not as a call to an external host.

`parse_host` reads an address as a name and a namespace, here `stock` and `shop`. `HostNames` then looks for the known
service with this name in this namespace, which may be called `stock`, `stock.shop` or `shop/stock`. If several fit
equally well, it chooses none.

If the client has named the namespace in `server.service.namespace`, it follows the address after `NAMESPACE_MARK`.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from spanhouse_calls.qualified_names import NAMESPACE_MARK

_LABEL = "[a-z0-9-]+"
# stock.shop.svc, stock-0.stock.shop.svc.cluster.local
_CLUSTER_HOST = re.compile(
    rf"(?:(?P<pod>{_LABEL})\.)?(?P<name>{_LABEL})\.(?P<namespace>{_LABEL})\.svc(?:\.(?P<domain>.+))?"
)
# A target of gRPC: dns:///stock:50051, dns://resolver/stock, stock:50051.
_TARGET = re.compile(r"(?:(?:dns|xds|passthrough|kubernetes):(?://[^/]*/)?(?!\d+$))?(?P<host>[^:/]+)(?::\d+)?")
# A pod of a stateful set: stock-0
_POD = re.compile(r"(?P<set>.+)-\d+")
# stock, stock.shop
_SHORT_HOST = re.compile(rf"(?P<name>{_LABEL})(?:\.(?P<namespace>{_LABEL}))?")


class HostName(NamedTuple):
    """A way to read a host name. is_in_cluster: whether it cannot be a name of the internet, as `stock.shop` can."""

    name: str
    namespace: str | None
    is_in_cluster: bool = False


def parse_host(address: str) -> list[HostName]:
    """Return the services that an address may name, the most likely first."""
    host = address.lower()
    if target := _TARGET.fullmatch(host):
        host = target["host"]
    host = host.removesuffix(".")
    if match := _CLUSTER_HOST.fullmatch(host):
        return _read_cluster_host(match)
    readings = []
    if match := _SHORT_HOST.fullmatch(host):
        readings.append(HostName(match["name"], match["namespace"]))
    return readings + _read_pod_host(host)


def _read_cluster_host(match: re.Match[str]) -> list[HostName]:
    """Return the service in a name with `.svc`, and also the stateful set if the name begins with one of its pods."""
    domain = match["domain"]
    is_in_cluster = domain in (None, "local") or domain.endswith(".local")
    names = [match["name"]]
    if pod := _POD.fullmatch(match["pod"] or ""):
        names.append(pod["set"])
    return [HostName(name, match["namespace"], is_in_cluster) for name in names]


def _read_pod_host(host: str) -> list[HostName]:
    """Return the service and the stateful set in a name of the form POD.SERVICE or POD.SERVICE.NAMESPACE."""
    first_label, _, rest = host.partition(".")
    pod = _POD.fullmatch(first_label)
    service = _SHORT_HOST.fullmatch(rest)
    if not pod or not service:
        return []
    # The headless service of a stateful set is named after it: stock-0.stock, stock-0.stock-headless.
    name, stateful_set = service["name"], pod["set"]
    if name != stateful_set and not name.startswith(f"{stateful_set}-"):
        return []
    return [HostName(name, service["namespace"]), HostName(stateful_set, service["namespace"])]


def split_service(service: str) -> tuple[str, str | None]:
    """Return name and namespace of a service: `shop/stock` after a name collision, or `stock.shop` from Istio."""
    namespace, _, name = service.lower().rpartition("/")
    if not namespace and (match := _SHORT_HOST.fullmatch(name)):
        return match["name"], match["namespace"]
    return name, namespace or None


@dataclass(frozen=True, slots=True)
class Namespaces:
    """Values of the resource attributes `k8s.namespace.name` and `service.namespace`, by service."""

    kubernetes: Mapping[str, Collection[str]] = field(default_factory=dict)
    logical: Mapping[str, Collection[str]] = field(default_factory=dict)

    def of(self, service: str) -> set[str]:
        """Return the namespaces in which a service runs. Others than those of Kubernetes are only a guess."""
        if known := self.kubernetes.get(service):
            return set(known)
        _, in_name = split_service(service)
        guesses = [*self.logical.get(service, ()), in_name]
        return {guess for guess in guesses if guess}


class HostNames:
    """Finds the service that an address names, if there is exactly one."""

    def __init__(self, services: Iterable[str]) -> None:
        self._services = frozenset(services)
        self._by_name: defaultdict[str, list[str]] = defaultdict(list)
        for service in self._services:
            name, _ = split_service(service)
            self._by_name[name].append(service)

    def candidates(self, address: str) -> set[str]:
        """Return the services that the address names in any namespace."""
        address, _, namespace = address.partition(NAMESPACE_MARK)
        names = {service for host in parse_host(address) for service in self._by_name.get(host.name, ())}
        return names | self._services.intersection([address, f"{namespace}/{address}"])

    def find(self, address: str, client: str, namespaces: Namespaces) -> str | None:
        """Return the service that a client reaches at an address, or None if it is unknown or ambiguous."""
        address, _, namespace = address.partition(NAMESPACE_MARK)
        if not namespace:
            return self._find_host(address, client, namespaces)
        if f"{namespace}/{address}" in self._services:
            return f"{namespace}/{address}"
        service = address if address in self._services else self._find_host(address, client, namespaces)
        if service is None:
            return None
        # A service that reports no namespace may be in any.
        reported = namespaces.logical.get(service)
        if reported and namespace.lower() not in reported:
            return None
        return service

    def _find_host(self, address: str, client: str, namespaces: Namespaces) -> str | None:
        """Return the service for the first reading of an address that has one."""
        is_service_name = address in self._services
        for host in parse_host(address):
            namesakes = self._by_name.get(host.name, [])
            # A name without a namespace is looked up in that of the client.
            searched = {host.namespace} if host.namespace else namespaces.of(client)
            in_namespace = [service for service in namesakes if searched & namespaces.of(service)]
            if is_service_name and host.namespace:
                return address
            # For a client in `shop`, the address `stock` means `stock.shop` rather than a `stock` elsewhere.
            if len(in_namespace) == 1:
                return in_namespace[0]
            if is_service_name:
                return address
            if len(namesakes) == 1 and _is_reachable(namesakes[0], host, client, namespaces):
                return namesakes[0]
        return address if is_service_name else None


def _is_reachable(service: str, host: HostName, client: str, namespaces: Namespaces) -> bool:
    """Return whether a host can be a service that is not known to run in its namespace."""
    if host.namespace is None:
        has_collision_prefix = "/" in service
        are_namespaces_known = namespaces.of(client) and namespaces.of(service)
        return has_collision_prefix or not are_namespaces_known
    # Only a name from Istio or an attribute from Kubernetes proves that the service runs elsewhere.
    runs_elsewhere = "." in service or namespaces.kubernetes.get(service)
    return host.is_in_cluster and not runs_elsewhere

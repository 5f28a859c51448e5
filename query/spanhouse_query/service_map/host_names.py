"""Services that host names stand for, by the conventions of Kubernetes and Istio."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from spanhouse_calls.qualified_names import NAMESPACE_MARK

_LABEL = "[a-z0-9-]+"
_CLUSTER_HOST = re.compile(
    rf"(?:(?P<pod>{_LABEL})\.)?(?P<name>{_LABEL})\.(?P<namespace>{_LABEL})\.svc(?:\.(?P<domain>.+))?"
)
# A target of gRPC: dns:///stock:50051, dns://resolver/stock, stock:50051.
_TARGET = re.compile(r"(?:(?:dns|xds|passthrough|kubernetes):(?://[^/]*/)?(?!\d+$))?(?P<host>[^:/]+)(?::\d+)?")
_POD = re.compile(r"(?P<set>.+)-\d+")
_SHORT_HOST = re.compile(rf"(?P<name>{_LABEL})(?:\.(?P<namespace>{_LABEL}))?")


class HostName(NamedTuple):
    """A way to read a host name. is_in_cluster: whether it cannot be a name of the internet, as `stock.shop` can."""

    name: str
    namespace: str | None
    is_in_cluster: bool = False


def parse_host(address: str) -> list[HostName]:
    """Return the services that an address may name, the most likely first."""
    target = _TARGET.fullmatch(address.lower())
    host = (target["host"] if target else address.lower()).removesuffix(".")
    if match := _CLUSTER_HOST.fullmatch(host):
        pod = _POD.fullmatch(match["pod"] or "")
        is_in_cluster = (match["domain"] or "local").rpartition(".")[2] == "local"
        names = [match["name"], *([pod["set"]] if pod else [])]
        return [HostName(name, match["namespace"], is_in_cluster) for name in names]
    hosts = [HostName(match["name"], match["namespace"])] if (match := _SHORT_HOST.fullmatch(host)) else []
    first, _, rest = host.partition(".")
    pod, match = _POD.fullmatch(first), _SHORT_HOST.fullmatch(rest)
    # The headless service of a stateful set is named after it: stock-0.stock, stock-0.stock-headless.
    if pod and match and f"{match['name']}-".startswith(f"{pod['set']}-"):
        hosts += [HostName(name, match["namespace"]) for name in (match["name"], pod["set"])]
    return hosts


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
        guesses = {*self.logical.get(service, ()), split_service(service)[1] or ""} - {""}
        return set(self.kubernetes.get(service) or guesses)


class HostNames:
    """Finds the service that an address names, if there is exactly one."""

    def __init__(self, services: Iterable[str]) -> None:
        self._services = frozenset(services)
        self._by_name: defaultdict[str, list[str]] = defaultdict(list)
        for service in self._services:
            self._by_name[split_service(service)[0]].append(service)

    def candidates(self, address: str) -> set[str]:
        """Return the services that the address names in any namespace."""
        address, _, namespace = address.partition(NAMESPACE_MARK)
        names = {service for host in parse_host(address) for service in self._by_name.get(host.name, ())}
        return names | self._services.intersection([address, f"{namespace}/{address}"])

    def find(self, address: str, client: str, namespaces: Namespaces) -> str | None:
        address, _, namespace = address.partition(NAMESPACE_MARK)
        if not namespace:
            return self._find_host(address, client, namespaces)
        if f"{namespace}/{address}" in self._services:
            return f"{namespace}/{address}"
        service = address if address in self._services else self._find_host(address, client, namespaces)
        # A service that reports no namespace may be in any.
        reported = namespaces.logical.get(service or "")
        return service if not reported or namespace.lower() in reported else None

    def _find_host(self, address: str, client: str, namespaces: Namespaces) -> str | None:
        for host in parse_host(address):
            services = self._by_name.get(host.name, [])
            # A name without a namespace is looked up in that of the client.
            searched = {host.namespace} if host.namespace else namespaces.of(client)
            neighbors = [service for service in services if searched & namespaces.of(service)]
            if address in neighbors:
                return address
            if len(neighbors) == 1 and not (host.namespace and address in self._services):
                return neighbors[0]
            if address in self._services:
                return address
            if len(services) == 1 and _is_reachable(services[0], host, client, namespaces):
                return services[0]
        return address if address in self._services else None


def _is_reachable(service: str, host: HostName, client: str, namespaces: Namespaces) -> bool:
    """Return whether a host can be a service that is not known to run in its namespace."""
    if host.namespace is None:
        return "/" in service or not namespaces.of(client) or not namespaces.of(service)
    return host.is_in_cluster and "." not in service and not namespaces.kubernetes.get(service)

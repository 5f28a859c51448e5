"""The calls that a request is about: those of one environment or of all, between workloads or through sidecars."""

from collections.abc import Mapping
from dataclasses import replace

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.calls import CONNECTIONS, DATABASE_VIEW, SIDECAR_VIEW, WORKLOAD_VIEW
from spanhouse_calls.spans import SERVICE
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.columns import Names

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.services.requests import SidecarsParameter
from spanhouse_query.store_access.ownership import read_ownership
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange


class SidecarParameters(RangeParameters):
    sidecars: SidecarsParameter = "false"

    async def scope(self, context: RequestContext, *nodes: str | None) -> RequestContext:
        """Return the context with these parameters. nodes: names in other ones. That of a sidecar shows sidecars."""
        workloads = await read_workloads(context, self.range) if any(nodes) else {}
        names_sidecar = any(workloads.get(name, name) != name for name in nodes if name)
        return replace(context, shows_sidecars=self.sidecars == "true" or names_sidecar)


async def read_workloads(context: RequestContext, window: TimeRange) -> Mapping[str, str]:
    """Return the workload of each sidecar, unless sidecars are shown. Both can have the same name."""
    if context.shows_sidecars:
        return {}
    return (await read_roles(context.reader, window, may_be_old=context.is_repeated)).workloads


def list_sidecars(workloads: Mapping[str, str], workload: str) -> list[str]:
    return [sidecar for sidecar, name in workloads.items() if name == workload]


async def select_rows(
    context: RequestContext,
    edges: EdgeTable,
    window: TimeRange,
    *,
    by_environment: bool = False,
    as_databases: bool = False,
) -> tuple[EdgeTable, int]:
    """Return the rows that a request is about, and the number of other calls that may be in its environment.

    by_environment: whether the rows need their environments, also if the request selects none.
    as_databases: whether to keep the calls to databases that another row has as calls to a service.
    """
    if not as_databases:
        edges = edges[edges.view != DATABASE_VIEW]
    edges = edges[edges.view != (WORKLOAD_VIEW if context.shows_sidecars else SIDECAR_VIEW)]
    left_out = 0
    if (context.reader.environment or by_environment) and not edges.environment.all():
        environments = await _read_environments(context, window)
        if any(map(any, environments.values())):
            edges, left_out = await to_thread.run_sync(
                _infer_environments, edges, environments, context.reader.environment
            )
    if context.reader.environment:
        is_selected = np.array([name == context.reader.environment for name in edges.environments], bool)
        edges = edges[is_selected[edges.environment]]
    return edges, left_out


async def _read_environments(context: RequestContext, window: TimeRange) -> dict[str, list[str]]:
    """Return the environments of each service. A sidecar that names none has those of its application."""
    since = max(0, window.start // DAY_NS - 1) * DAY_NS
    owners = await read_ownership(context.reader.unfiltered, since, may_be_old=context.is_repeated)
    environments = {name: list(owner.environments) for name, owner in owners.items()}
    for sidecar, workload in (await read_workloads(replace(context, shows_sidecars=False), window)).items():
        for names in (environments.get(sidecar, []), environments.get(workload, [])):
            if any(names):
                environments[sidecar] = [name for name in names if name]
                break
    return environments


def _infer_environments(
    edges: EdgeTable, environments: Mapping[str, list[str]], selected: str | None
) -> tuple[EdgeTable, int]:
    """Give rows without an environment the only one of their service. Count the calls that may be in `selected`."""
    of_names = [*(environments.get(name, []) for name in edges.names), []]
    is_answered = (edges.server_type == SERVICE) & (edges.connection != CONNECTIONS.index("external"))
    has_environment = np.array([any(names) for names in of_names], bool)
    client = np.where(edges.client_type == SERVICE, edges.client, len(edges.names))
    service = np.where(is_answered & has_environment[edges.server], edges.server, client)
    numbers = Names("")
    stored = numbers.numbers(edges.environments)[edges.environment]
    only = numbers.numbers(names[0] if len(names) == 1 else "" for names in of_names)[service]
    environment = np.where(stored == 0, only, stored)
    is_left_out = (
        edges.has_client & (environment == 0) & np.array([selected in names for names in of_names], bool)[service]
    )
    left_out = edges.counts["calls"][is_left_out].sum() if "calls" in edges.counts else 0
    return replace(edges, environments=list(numbers), environment=environment), round(left_out)


def join_sidecars(edges: EdgeTable, workloads: Mapping[str, str]) -> EdgeTable:
    """Give sidecars the names of their workloads, and leave out the calls between both."""
    if workloads.keys().isdisjoint(edges.names):
        return edges
    names = Names()
    stored, joined = names.numbers(edges.names), names.numbers(workloads.get(name, name) for name in edges.names)
    client = np.where(edges.client_type == SERVICE, joined[edges.client], stored[edges.client])
    server = np.where(edges.server_type == SERVICE, joined[edges.server], stored[edges.server])
    are_services = (edges.client_type == SERVICE) & (edges.server_type == SERVICE)
    is_sidecar = stored != joined
    is_within = are_services & (client == server) & (is_sidecar[edges.client] != is_sidecar[edges.server])
    return replace(edges, names=list(names), client=client, server=server)[~is_within]

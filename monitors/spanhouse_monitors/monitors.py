"""The checks, agents and hosts that every server process reads from the store."""

from collections.abc import Callable
from pathlib import Path

from spanhouse_alerting.standby.member import GroupConfiguration
from spanhouse_query.interface.endpoints import Endpoint, bind
from spanhouse_query.interface.tenant_data import QueryCache, QueryConfig, TenantQueries
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import Store

from spanhouse_monitors.agreement import http_api as agreement_api
from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.assignment import http_api as assignment_api
from spanhouse_monitors.assignment.assignments import Assignments
from spanhouse_monitors.checks import http_api as checks_api
from spanhouse_monitors.checks import trial
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.fleet import http_api as fleet_api
from spanhouse_monitors.insights import http_api as insights_api
from spanhouse_monitors.nodes import enrolment_api
from spanhouse_monitors.nodes import http_api as nodes_api
from spanhouse_monitors.nodes.nodes import Nodes
from spanhouse_monitors.nodes.registry import Registry
from spanhouse_monitors.service_health import http_api as health_api
from spanhouse_monitors.status_page import http_api as status_api

_REFRESH_SECONDS = 2.0


class Monitors:
    """Checks, agents and nodes in one process. Raises InvalidFile for an invalid `checks_file`.

    is_only_process: whether the store is embedded. group: set in a member of a group.
    """

    def __init__(
        self,
        store: Store,
        config: QueryConfig,
        checks_file: Path | None,
        *,
        is_only_process: bool,
        group: GroupConfiguration | None = None,
        clock: Callable[[], int] = unix_milliseconds,
    ) -> None:
        self.store = store
        self.is_only_process = is_only_process
        self._config = config
        self._cache = QueryCache()
        self.catalogue = Catalogue(store, checks_file, is_only_process=is_only_process, group=group, clock=clock)
        self.trials = trial.Trials(self.catalogue)
        self.registry = Registry(store, self.queries, clock=clock)
        self.assignments = Assignments(self.catalogue, self.registry)
        self.agreement = Agreement(self.catalogue, self.registry, self.queries)
        self.nodes = Nodes(self.registry, self.queries, self.catalogue.peers)

    def queries(self, tenant: str) -> TenantQueries:
        return TenantQueries(self.store, tenant, self._config, self._cache)

    def endpoints(self, primary: agreement_api.Primary) -> list[Endpoint]:
        return [
            *bind(checks_api.ENDPOINTS, self.catalogue),
            *bind(trial.ENDPOINTS, self.trials),
            *bind(agreement_api.ENDPOINTS, agreement_api.ChecksApi(self.agreement, primary)),
            *bind(nodes_api.ENDPOINTS, self.nodes),
            *bind(assignment_api.ENDPOINTS, self.nodes, self.assignments),
            *enrolment_api.ENDPOINTS,
            *bind(fleet_api.ENDPOINTS, self.nodes, self.agreement),
            *insights_api.ENDPOINTS,
            *bind(health_api.ENDPOINTS, health_api.HealthApi(self.agreement)),
            *bind(status_api.ENDPOINTS, status_api.StatusPage(self.agreement)),
        ]

    async def follow_checks(self) -> None:
        """Apply changes of the checks in the file and in the store, until the task is cancelled."""
        await Job("read the checks", self.catalogue.refresh).repeat(_REFRESH_SECONDS)

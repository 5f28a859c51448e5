"""The setting with which ClickHouse hides the rows of other tenants and environments, whatever a query asks for.

Rows without an environment stay visible. So do the tables that cannot tell environments apart, such as `trace_index`
and `log_counts_1m`, the points of metrics, and the rollups of calls, which are only valid with all their rows.
"""

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.semantics.conventions import ENVIRONMENT
from spanhouse_storage.semantics.metric_units import RECORDED
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL, first_attribute
from spanhouse_storage.sql import identifier, literal

# The views for other tools name the column `Tenant`.
_COLUMNS = "SELECT table, name FROM system.columns WHERE database = currentDatabase() AND lower(name) = 'tenant'"
# A series can name its environment in a label too. Only rules are known to mean this by `environment`.
_LABELS = [*ENVIRONMENT, *(key.replace(".", "_") for key in ENVIRONMENT)]
_RECORDED_LABELS = ["environment", "spanhouse_environment", *_LABELS]
_ENVIRONMENTS = {
    "metric_series": f"if(unit = {literal(RECORDED)}, {first_attribute(_RECORDED_LABELS)}, {first_attribute(_LABELS)})",
    **dict.fromkeys(("resources", "log_resources"), ENVIRONMENT_SQL),
    **dict.fromkeys(("red_1m", "red_1h", "red_1d"), "environment"),
}
_RESOURCES = {
    **dict.fromkeys(("spans_v2", "important_spans", "metric_series"), "resources"),
    **dict.fromkeys(("logs", "important_logs"), "log_resources"),
}


class TenantFilter:
    """Filters all tables and views that have a tenant. It reads them from the schema before the first query."""

    def __init__(self, layout: Layout) -> None:
        # A shard gets the same settings, and a query with the full names of its own tables.
        self._prefixes = (f"{layout.database}.", f"{layout.shard_database}.") if layout.is_cluster else ("",)
        self._layout = layout
        self._columns: dict[str, str] = {}

    def settings(self, client: Client, sql: str, tenant: str | None, environment: str | None = None) -> dict[str, str]:
        """Return the settings for a query and its subqueries. None stands for all. Raises ClickHouseError."""
        if tenant is None:
            return {}
        if not self._columns:
            self._columns = {row[0]: row[1] for row in client.query(_COLUMNS).result_rows}
        # Each entry costs time, because ClickHouse copies the settings for every subquery.
        filters = [
            f"{literal(prefix + table)}: {literal(self._condition(table, tenant, environment))}"
            for table in self._columns
            if table in sql
            for prefix in self._prefixes
        ]
        return {"additional_table_filters": f"{{{', '.join(filters)}}}"} if filters else {}

    def _condition(self, table: str, tenant: str, environment: str | None) -> str:
        condition = f"{identifier(self._columns[table])} = {literal(tenant)}"
        if environment and table in _ENVIRONMENTS:
            condition += f" AND {_ENVIRONMENTS[table]} IN ('', {literal(environment)})"
        if environment and (resources := _RESOURCES.get(table)):
            is_visible = self._condition(resources, tenant, environment)
            ids = f"SELECT id FROM {self._layout.local_table(resources)} WHERE {is_visible}"  # noqa: S608 - literals
            condition += f" AND resource_id IN ({ids})"
        return condition

"""The setting with which ClickHouse hides the rows of other tenants, even if a query lacks its own condition."""

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.sql import identifier, literal

# The views for other tools name the column `Tenant`.
_COLUMNS = "SELECT table, name FROM system.columns WHERE database = currentDatabase() AND lower(name) = 'tenant'"


class TenantFilter:
    """Filters all tables and views that have a tenant. It reads them from the schema before the first query."""

    def __init__(self, layout: Layout) -> None:
        # A shard gets the same settings, and a query with the full names of its own tables.
        self._prefixes = (f"{layout.database}.", f"{layout.shard_database}.") if layout.is_cluster else ("",)
        self._columns: dict[str, str] = {}

    def settings(self, client: Client, sql: str, tenant: str | None) -> dict[str, str]:
        """Return the settings for a query and its subqueries. tenant: None for all. Raises ClickHouseError."""
        if tenant is None:
            return {}
        if not self._columns:
            self._columns = {row[0]: row[1] for row in client.query(_COLUMNS).result_rows}
        # Each entry costs time, because ClickHouse copies the settings for every subquery.
        filters = [
            f"{literal(prefix + table)}: {literal(f'{identifier(column)} = {literal(tenant)}')}"
            for table, column in self._columns.items()
            if table in sql
            for prefix in self._prefixes
        ]
        return {"additional_table_filters": f"{{{', '.join(filters)}}}"} if filters else {}

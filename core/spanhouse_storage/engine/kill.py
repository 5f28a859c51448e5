"""KILL statements that match nothing, which fail since ClickHouse 26.11.

The setting `kill_throw_if_noop` would prevent that, but older servers of the same cluster refuse it.
"""

from typing import Any

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.errors import is_nothing_to_kill


def ignore_idle_kills(client: Client) -> None:
    """Let KILL QUERY and KILL MUTATION succeed if there is nothing to kill."""
    run_command = client.command

    def command(*arguments: Any, **options: Any) -> Any:
        try:
            return run_command(*arguments, **options)
        except ClickHouseError as error:
            if not is_nothing_to_kill(error):
                raise
            return ""

    client.command = command  # type: ignore[method-assign]

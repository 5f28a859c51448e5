"""One version of Spanhouse runs on a store at a time. Functions raise StoreError.

Two things ensure this on a server or cluster:

1. A migration does not begin while another process renews a lease, as one collector and one evaluator of rules do.
2. It then adds a constraint to the tables of leases and of received data. Each insert into these has a deduplication
   token, and the constraint accepts such an insert only if its `log_comment` names the new schema or a later one.

So an older process that was paused or cut off cannot lead again, and its inserts fail with an error that it retries.
What it has acknowledged stays in its WAL, from which the new version stores it.
"""

import asyncio

from spanhouse_storage.errors import SchemaError
from spanhouse_storage.leases.lease import TAKEOVER_SECONDS
from spanhouse_storage.lost_parts import COMPARISONS, IDEMPOTENT_TABLES
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.running_inserts import wait_for_inserts
from spanhouse_storage.versions import LOG_COMMENT_PATTERN, SCHEMA_VERSION

LEASE = "migration"

_POLL_SECONDS = 0.5
_HELD_LEASES = f"""
SELECT name, max(epoch) AS last_epoch, argMax(holder, epoch) AS last_holder FROM leases
WHERE name != '{LEASE}' AND at > now64(3) - INTERVAL {TAKEOVER_SECONDS:.0f} SECOND
GROUP BY name HAVING NOT argMax(is_released, epoch)
"""  # noqa: S608 - constants
_TABLES = "SELECT name FROM system.tables WHERE database = currentDatabase() AND name IN {names:Array(String)}"
_IS_CURRENT_WRITER = (
    "getSetting('insert_deduplication_token') = '' "
    f"OR toUInt32OrZero(extract(getSetting('log_comment'), '{LOG_COMMENT_PATTERN}')) >= {SCHEMA_VERSION}"
)


async def require_no_other_process(upgrade: Upgrade) -> None:
    """Wait until the leases of killed processes have expired. Raises SchemaError if one is renewed meanwhile."""
    first_epochs = {lease["name"]: lease["last_epoch"] for lease in await upgrade.rows(_HELD_LEASES)}
    if first_epochs:
        upgrade.report("checking that the processes of the earlier version have stopped")
    while leases := await upgrade.rows(_HELD_LEASES):
        for lease in leases:
            if lease["last_epoch"] != first_epochs.get(lease["name"]):
                host = lease["last_holder"].rpartition("-")[0]
                raise SchemaError(
                    f"a process of an earlier version still uses the database, on the host {host}; stop all its "
                    "collectors and query services before the migration"
                )
        await asyncio.sleep(_POLL_SECONDS)


async def shut_out_older_processes(upgrade: Upgrade) -> None:
    """Add the constraint to the tables that exist, and wait for the inserts that have begun without it."""
    for table in await upgrade.rows(_TABLES, names=["leases", *COMPARISONS, *IDEMPOTENT_TABLES]):
        await upgrade.change(
            f"ALTER TABLE {table['name']} ADD CONSTRAINT IF NOT EXISTS needs_spanhouse_with_schema_{SCHEMA_VERSION} "
            f"CHECK {_IS_CURRENT_WRITER}"
        )
    await wait_for_inserts(upgrade.pool, "")

"""Reading and writing of the tables `alert_changes` and `alert_acts`, which schema/state.sql describes."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from anyio import to_thread
from spanhouse_storage import QueryPool
from spanhouse_storage.leases.lease import Epoch
from spanhouse_storage.rows import encode_rows, select_row, select_rows
from spanhouse_storage.secret_keys import RECEIVERS, SecretKeys

from spanhouse_alerting.commits.current import Version
from spanhouse_alerting.commits.encoding import RecordDecoder, encode_key, encode_record

LEASE = "alerting"
CHANGES, USER_CHANGES = "alert_changes", "alert_acts"
IS_UNRETIRED = "retired = toDateTime(3900000000, 'UTC')"
IS_VALID = f"(is_confirmed OR batch IN (SELECT claim FROM leases WHERE name = '{LEASE}'))"

_COLUMNS = "tenant, kind, key, body, version, batch"
_UPDATES = f"""
SELECT (SELECT max(epoch) FROM leases WHERE name = '{LEASE}') AS last_epoch,
    arrayReduce('groupBitXor', groupUniqArray(batch)) = {{checksum:UInt64}} AS is_known,
    if(is_known, [], groupUniqArray(batch)) AS batches
FROM {USER_CHANGES} WHERE {IS_UNRETIRED}
"""
_USER_CHANGES = f"SELECT {_COLUMNS} FROM {USER_CHANGES} WHERE {IS_UNRETIRED} AND batch IN {{batches:Array(UInt64)}}"
_COMMITS = f"SELECT {_COLUMNS} FROM {CHANGES} WHERE epoch BETWEEN {{first:UInt64}} AND {{last:UInt64}}"
_SETTLED = f"""
SELECT {_COLUMNS} FROM {CHANGES} WHERE {IS_UNRETIRED} AND epoch <= {{last:UInt64}} AND {IS_VALID}
ORDER BY version DESC, batch DESC LIMIT 1 BY tenant, kind, key
"""
_BATCHES_PER_QUERY = 1000


class Tables:
    """The versions of records in the store. JSON is converted in worker threads, because a commit can be large."""

    def __init__(self, pool: QueryPool, decoder: RecordDecoder, keys: SecretKeys) -> None:
        self._pool = pool
        self._decoder = decoder
        self._keys = keys

    async def insert(self, versions: Sequence[Version], at: int, epoch: int = 0) -> None:
        """Insert the changes of an epoch, or user changes if there is no epoch. at: the present time."""
        columns, block = await to_thread.run_sync(_encode, versions, at, epoch, self._keys)
        await self._pool.insert(CHANGES if epoch else USER_CHANGES, columns, block)

    async def read_updates(self, checksum: int = 0) -> tuple[int, set[int] | None]:
        """Return the latest epoch, and the batches of all user changes that are not retired, or None if they are known.

        checksum: XOR of the known batches, whose ids are random.
        """
        row = await select_row(self._pool, _UPDATES, {"checksum": checksum})
        return row["last_epoch"], None if row["is_known"] else set(row["batches"])

    async def read_user_changes(self, batches: Collection[int]) -> tuple[set[int], list[Version]]:
        """Return those of the batches that the replica has, and their versions."""
        ids, rows = list(batches), []
        for start in range(0, len(ids), _BATCHES_PER_QUERY):
            parameters = {"batches": ids[start : start + _BATCHES_PER_QUERY]}
            rows += await select_rows(self._pool, _USER_CHANGES, parameters, may_be_large=True)
        return {row["batch"] for row in rows}, await self._decode(rows)

    async def read_settled(self, last: int) -> list[Version]:
        """Return the latest committed version of each record, as of an epoch that all replicas have."""
        return await self._decode(await select_rows(self._pool, _SETTLED, {"last": last}, may_be_large=True))

    async def read_commits(self, previous: Epoch, epochs: Sequence[Epoch]) -> tuple[Epoch, list[Version]]:
        """Return the last epoch up to which no epoch and no announced row is missing, and the changes up to it."""
        batches: defaultdict[int, dict[tuple[str, str, str, int], Mapping[str, Any]]] = defaultdict(dict)
        if numbers := [epoch.number for epoch in epochs if epoch.announced]:
            for row in (await self._pool.rows(_COMMITS, {"first": numbers[0], "last": numbers[-1]})).rows:
                batches[row["batch"]][row["tenant"], row["kind"], row["key"], row["version"]] = row
        rows: dict[tuple[str, str, str], Mapping[str, Any]] = {}
        for epoch in epochs:
            if epoch.number != previous.number + 1 or len(batches[epoch.claim]) < epoch.announced:
                break
            rows |= {identity[:3]: row for identity, row in sorted(batches[epoch.claim].items())}
            previous = epoch
        return previous, await self._decode(rows.values())

    async def _decode(self, rows: Collection[Mapping[str, Any]]) -> list[Version]:
        def decode() -> list[Version]:
            records = ((row, self._decoder.decode(row["kind"], self._keys.decrypt(RECEIVERS, row))) for row in rows)
            return [Version(row["tenant"], record, row["version"], row["batch"]) for row, record in records if record]

        return await to_thread.run_sync(decode) if rows else []


def _encode(versions: Sequence[Version], at: int, epoch: int, keys: SecretKeys) -> tuple[list[str], bytes]:
    rows = [
        {
            "tenant": version.tenant,
            "kind": version.record.kind,
            "key": encode_key(version.key),
            "body": encode_record(version.record),
            "at": min(version.number, at),
            "expires_at": version.expires_at,
            "version": version.number,
            "batch": version.batch,
            "epoch": epoch,
            "is_confirmed": epoch == 0,
        }
        for version in versions
    ]
    rows = [keys.encrypt(RECEIVERS, row) if RECEIVERS.has_secrets(row) else row for row in rows]
    return list(rows[0]), encode_rows(rows, {"batch": "UInt64", "epoch": "UInt64", "is_confirmed": "Bool"})

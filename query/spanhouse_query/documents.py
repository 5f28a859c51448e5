"""JSON documents of users in the table `documents`, which all query services share."""

import secrets
import time
from dataclasses import asdict, dataclass
from typing import Annotated, Any

from pydantic import Field
from spanhouse_storage import QueryPool, StoreUnavailable
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_query.http_api.problems import Problem, conflict, not_found

MAX_DOCUMENTS = 2_000
"""For each tenant and kind."""

DocumentId = Annotated[str, Field(pattern=r"^[A-Za-z0-9_-]{1,64}$")]

_OF_TENANT = "documents FINAL WHERE tenant = {tenant:String} AND kind = {kind:String}"
_LATEST = f"SELECT id, revision, writer, updated, content FROM {_OF_TENANT} AND id = {{id:String}}"


@dataclass(frozen=True, slots=True)
class Document:
    """A revision of a document. Its content is empty if it was deleted."""

    id: str
    revision: int
    writer: str
    updated: int
    content: str


class Documents:
    """The documents of one kind. Methods raise Problem and StoreError.

    kind: a noun, which also appears in messages.
    """

    def __init__(self, pool: QueryPool, kind: str) -> None:
        self._pool = pool
        self._kind = kind

    async def select(self, tenant: str, columns: str) -> list[dict[str, Any]]:
        """Return a row for each document. columns: named SQL expressions, which must not come from a request."""
        sql = f"SELECT {columns} FROM {_OF_TENANT} AND content != ''"
        return await select_rows(self._pool, sql, {"tenant": tenant, "kind": self._kind})

    async def get(self, tenant: str, document_id: str) -> Document:
        document = await self.latest(tenant, document_id)
        if not document.content:
            raise not_found(f"there is no {self._kind} {document_id!r}")
        return document

    async def create(self, tenant: str, content: str) -> Document:
        return await self.replace(tenant, secrets.token_hex(6), 0, content)

    async def replace(self, tenant: str, document_id: str, revision: int, content: str) -> Document:
        """Store a document, unless it has changed. revision: the one that the client has edited; 0 for a new one."""
        latest = await self.latest(tenant, document_id)
        if content and content == latest.content:
            return latest  # a deployment applies it again, or a client has lost the response
        if revision != (latest.revision if latest.content else 0):
            raise self._conflict(latest, revision)
        if not latest.content and len(await self.select(tenant, "id")) >= MAX_DOCUMENTS:
            raise conflict(f"a tenant can have {MAX_DOCUMENTS:,} {self._kind}s; delete one first")
        return await self._append(tenant, latest, content)

    async def delete(self, tenant: str, document_id: str) -> Document:
        """Delete a document, and return its last revision."""
        document = await self.get(tenant, document_id)
        await self._append(tenant, document, "")
        return document

    async def latest(self, tenant: str, document_id: str) -> Document:
        """Return a document, which is empty if it does not exist."""
        rows = await select_rows(self._pool, _LATEST, {"tenant": tenant, "kind": self._kind, "id": document_id})
        return Document(**rows[0]) if rows else Document(document_id, 0, "", 0, "")

    async def _append(self, tenant: str, previous: Document, content: str) -> Document:
        """Store the next revision. ClickHouse silently drops the insert if another writer was first."""
        revision, writer = previous.revision + 1, secrets.token_hex(8)
        document = Document(previous.id, revision, writer, time.time_ns(), content)
        row = {"tenant": tenant, "kind": self._kind, **asdict(document)}
        for token in self._pool.layout.exclusive_tokens(f"{tenant}/{self._kind}/{previous.id}/{revision}"):
            await insert_rows(self._pool, "documents", [row], {"revision": "UInt64", "updated": "UInt64"}, token=token)
            latest = await self.latest(tenant, previous.id)
            if latest.revision >= revision:
                break
        else:  # only a replica that is down has it, from this writer or another
            raise StoreUnavailable(f"revision {revision} of the {self._kind} is not visible yet; a replica may lag")
        if latest.writer != writer:
            raise self._conflict(latest, previous.revision)
        return latest

    def _conflict(self, latest: Document, revision: int) -> Problem:
        if not latest.content:
            return conflict(f"someone else has deleted the {self._kind}")
        if revision == 0:
            return conflict(f"the {self._kind} {latest.id!r} exists; to replace it, pass revision={latest.revision}")
        return conflict(f"someone else has changed the {self._kind}: its revision is {latest.revision}, not {revision}")

"""What tasks on the stored data work with, and the one way to run them."""

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from contextvars import Context

import orjson
from prometheus_client import CollectorRegistry
from pydantic import BaseModel
from spanhouse_access.audit.records import Event
from spanhouse_access.errors import Forbidden
from spanhouse_collector import Collector
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import Problem, conflict, problem_from_error
from spanhouse_runtime.background import stop_tasks, wait_shielded
from spanhouse_storage import DataDirectory, Store, StoreError, StoreUnavailable
from spanhouse_storage.backup.archive import BackupError
from starlette.responses import Response, StreamingResponse

from spanhouse_server.component_config import collector_config
from spanhouse_server.configuration.settings import Settings

logger = logging.getLogger("spanhouse")

type Report = Callable[[str], None]
"""Takes a sentence that describes the progress. Any thread may call it."""
type Work = Callable[[Report], Awaitable[BaseModel]]

_EVENT_STREAM = "text/event-stream"
PROGRESS_MEDIA_TYPES = {_EVENT_STREAM: {"type": "string"}}
"""The `media_types` of an endpoint that returns `Maintenance.run`."""
_KEEPALIVE_SECONDS = 10.0
_STOP_SECONDS = 10.0


class Maintenance:
    """The data of a server, or of a command that has opened the store itself.

    data: None unless this process has locked a data directory. collector: None unless this process receives data.
    settings_readers: make the parts that keep stored settings in memory read them again.
    """

    def __init__(
        self,
        settings: Settings,
        store: Store,
        data: DataDirectory | None = None,
        collector: Collector | None = None,
    ) -> None:
        self.settings = settings
        self.store = store
        self.data = data
        self.collector = collector
        self.settings_readers: list[Callable[[], Awaitable[None]]] = []
        self._task: asyncio.Task[BaseModel | Problem] | None = None

    async def run(self, context: RequestContext, name: str, work: Work) -> Response:
        """Run a task, which continues if the client disconnects. Raises Problem, also while another task runs.

        A client that accepts server-sent events gets the progress and then the result. Others only get the result.
        name: a noun, such as "backup".
        """
        if self._task is not None and not self._task.done():
            raise conflict(f"a {self._task.get_name()} is still running; try again when it has ended")
        loop, sentences = asyncio.get_running_loop(), asyncio.Queue[str | None]()

        def report(sentence: str | None) -> None:
            loop.call_soon_threadsafe(sentences.put_nowait, sentence)

        # A new context has neither the time limit nor the trace of the request.
        task = self._task = asyncio.create_task(_attempt(name, work, report), name=name, context=Context())
        task.add_done_callback(lambda _: report(None))
        if _EVENT_STREAM in context.accept:
            headers = {"X-Accel-Buffering": "no"}
            return StreamingResponse(_events(task, sentences), media_type=_EVENT_STREAM, headers=headers)
        if isinstance(result := await wait_shielded(task), Problem):
            raise result
        return Response(result.model_dump_json(by_alias=True), media_type="application/json")

    async def run_for_owner(self, context: RequestContext, command: str, target: str, work: Work) -> Response:
        """Run a task for a client that can read the data directory anyway. No role gives access to its files."""
        name = "verification" if command == "verify" else command
        if context.identity.method != "owner":
            context.access.authorization.record_refusal(context.identity, command, "", "")
            raise Forbidden(
                f"a {name} uses the files of the server and the secrets of all tenants: run `spanhouse {command}` on "
                "the machine of the server, with its --data-dir or --store"
            )

        async def record_and_work(report: Report) -> BaseModel:
            await context.access.directory.audit.record(Event.of(context.identity, command, target=target))
            try:
                return await work(report)
            except BackupError as error:
                raise conflict(str(error)) from error

        return await self.run(context, name, record_and_work)

    @asynccontextmanager
    async def exporting(self) -> AsyncIterator[Collector | None]:
        """Provide a collector that stores the WAL of the data directory, or None if there is no such directory."""
        if self.collector is not None or self.data is None:
            yield self.collector
            return
        collector = Collector(collector_config(self.settings), self.store, self.data, CollectorRegistry())
        try:
            await collector.start_export()
            yield collector
        finally:
            await collector.stop(_STOP_SECONDS)

    async def stop(self) -> None:
        """Cancel the running task."""
        if self._task is not None:
            await stop_tasks(self._task)


async def _attempt(name: str, work: Work, report: Report) -> BaseModel | Problem:
    try:
        return await work(report)
    except asyncio.CancelledError:
        return Problem(503, "task-cancelled", "The task was cancelled", f"Spanhouse is stopping; repeat the {name}")
    except (StoreError, OSError) as error:
        logger.warning("the %s failed: %s", name, error)
        status = 503 if isinstance(error, StoreUnavailable) else 500
        return Problem(status, "task-failed", "The task failed", f"the {name} failed: {error}")
    except Exception as error:
        return problem_from_error(error, f"repeat the {name}")


async def _events(
    task: asyncio.Task[BaseModel | Problem], sentences: asyncio.Queue[str | None]
) -> AsyncIterator[bytes]:
    while True:
        try:
            sentence = await asyncio.wait_for(sentences.get(), _KEEPALIVE_SECONDS)
        except TimeoutError:
            yield b":\n\n"
            continue
        if sentence is None:
            break
        yield _event(progress=sentence)
    if isinstance(result := task.result(), Problem):
        yield _event(error={"type": result.kind, "status": result.status, "detail": result.detail})
    else:
        yield _event(result=result.model_dump(mode="json", by_alias=True))


def _event(**data: object) -> bytes:
    return b"data: %b\n\n" % orjson.dumps(data)

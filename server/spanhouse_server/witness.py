"""The witness, a member that votes but has no store and never becomes the primary."""

import asyncio
import logging
from contextlib import AsyncExitStack
from importlib.metadata import version

from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, generate_latest
from spanhouse_monitors.primary.connection import PATH
from spanhouse_runtime.background import BackgroundTasks
from spanhouse_storage import DataDirectory, StoreError
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route, Router

from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ServerError
from spanhouse_server.http.server import HttpServers, Listeners
from spanhouse_server.internal_telemetry.process_metrics import ProcessMetrics
from spanhouse_server.logging_setup import configure_logging
from spanhouse_server.membership import Membership
from spanhouse_server.reloaded_files import ReloadedFiles
from spanhouse_server.shutdown import Shutdown, shutdown_on_signals

logger = logging.getLogger("spanhouse")


def run(settings: Settings) -> None:
    """Run a witness until SIGTERM or Ctrl-C. Raises ServerError if it cannot start."""
    configure_logging(settings.log_level, settings.log_format)
    try:
        asyncio.run(_run(settings))
    except StoreError as error:
        raise ServerError(str(error)) from error


async def _run(settings: Settings) -> None:
    with shutdown_on_signals(settings.shutdown_timeout) as shutdown:
        async with AsyncExitStack() as stack:
            await _start(settings, shutdown, stack)
            await shutdown.wait()
        logger.info("stopped")


async def _start(settings: Settings, shutdown: Shutdown, stack: AsyncExitStack) -> None:
    registry, servers = CollectorRegistry(), HttpServers()
    files = ReloadedFiles.load(settings, for_collector=False)
    membership = Membership(settings, files.tls, registry, shutdown, stack, is_witness=True)
    listeners = Listeners("otlp_http", settings.otlp_http, stack)
    directory = DataDirectory(settings.data_dir)
    directory.lock()
    stack.callback(directory.unlock)

    async def get_metrics(_: Request) -> Response:
        return Response(generate_latest(registry), media_type=CONTENT_TYPE_LATEST)

    routes = [
        Route(PATH, membership.group.respond, methods=["POST"]),
        Route("/healthz", PlainTextResponse("ok")),
        Route("/metrics", get_metrics),
    ]
    tls = files.tls.http_context(require_certificate=True) if files.tls else None
    stack.push_async_callback(servers.stop)
    await listeners.serve(servers, Router(routes), tls)
    tasks = BackgroundTasks(stack, shutdown.task_seconds)
    tasks.start(files.watch(), "file-watcher")
    metrics = ProcessMetrics(registry, service="spanhouse-witness", version=version("spanhouse"))
    tasks.start(metrics.measure_loop_delay(), "loop-delay")
    membership.start()
    logger.info("ready, voting as %s", settings.member, extra={"otlp_http": str(listeners.addresses)})

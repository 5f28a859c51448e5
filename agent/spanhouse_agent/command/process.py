"""The process of an agent: what it verifies before the start, and how it ends."""

from __future__ import annotations

import asyncio
import logging
import os
import signal
import ssl
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import NoReturn

from spanhouse_agent.command.agent import Agent
from spanhouse_agent.command.options import CannotStart, Options

logger = logging.getLogger(__name__)


def run_agent(options: Options, *, stop_with_stdin: bool, is_local: bool) -> NoReturn:
    """Run an agent until a signal stops it, and end the process."""
    if not options.collectors:
        raise CannotStart("no collector is set; use --collector https://spanhouse.example:4318, or --config FILE")
    _verify_certificates(options)
    try:
        agent = Agent(options, is_local=is_local)
    except ValueError as error:
        raise CannotStart(str(error)) from None
    except OSError as error:
        raise CannotStart(f"cannot use the data directory {options.data_dir}: {error}") from None
    # Checks need `add_reader`, which the default event loop of Windows lacks.
    exit_code = asyncio.SelectorEventLoop().run_until_complete(_run(agent, stop_with_stdin=stop_with_stdin))
    # A normal exit would wait for threads that resolve names or read file systems, which cannot be cancelled.
    os._exit(exit_code)


async def _run(agent: Agent, *, stop_with_stdin: bool) -> int:
    loop = asyncio.get_running_loop()
    is_stopping = asyncio.Event()
    stop = partial(loop.call_soon_threadsafe, is_stopping.set)
    if sys.platform == "win32":
        for number in (signal.SIGBREAK, signal.SIGINT):
            signal.signal(number, lambda *_: stop())
    else:
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, is_stopping.set)
    if stop_with_stdin:
        threading.Thread(target=_wait_for_end_of_input, args=(stop,), daemon=True).start()
    task = asyncio.create_task(agent.run())
    task.add_done_callback(lambda _: is_stopping.set())
    await is_stopping.wait()
    if is_failure := task.done():
        logger.error("the agent has failed, and stops", exc_info=task.exception())
    # Closing blocks the event loop, so nothing is added to the queue in the meantime.
    agent.close(is_failure=is_failure)
    return int(is_failure)


def _wait_for_end_of_input(stop: Callable[[], object]) -> None:
    with suppress(OSError):
        while os.read(0, 4096):
            pass
    stop()


def _verify_certificates(options: Options) -> None:
    if options.tls_key and not options.tls_cert:
        raise CannotStart("tls_key is set without tls_cert")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        if options.ca_file and not options.ca_file.is_dir():
            context.load_verify_locations(options.ca_file)
    except OSError as error:
        raise CannotStart(f"ca_file: cannot read certificates from {options.ca_file}: {error.strerror}") from None
    try:
        if options.tls_cert:
            context.load_cert_chain(options.tls_cert, options.tls_key, password="")  # never ask for a password
    except OSError as error:
        files = " and ".join(str(file) for file in (options.tls_cert, options.tls_key) if file)
        raise CannotStart(
            f"tls_cert: cannot read a certificate and its unencrypted key from {files}: {error.strerror}"
        ) from None

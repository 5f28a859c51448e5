"""What a server does with its store at the start: connect, check or migrate the schema, and set the retention."""

import asyncio
import logging
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future, wait
from contextlib import AsyncExitStack, suppress

from spanhouse_runtime.background import BackgroundTasks
from spanhouse_runtime.clock_steps import ClockWatch, warn_of_setback
from spanhouse_runtime.periodic import Job
from spanhouse_storage import (
    DataDirectory,
    QueryTimeout,
    Retention,
    Store,
    StoreError,
    StoreUnavailable,
    apply_retention,
    check_schema,
    migrate,
    open_store,
)
from spanhouse_storage.errors import DiskFull, code_of
from spanhouse_storage.retention.cold_storage import check_cold_storage
from spanhouse_storage.retention.expiry import Expiry, end_hold_if_full, is_disk_full
from spanhouse_storage.retention.periods import drop_expired_data, has_cold_storage, read_ttls
from spanhouse_storage.retention_cutoffs import record_cutoffs
from spanhouse_storage.secret_keys import UnreadableSecret
from spanhouse_storage.size_limit.cutoffs import correct_cutoff, load_cutoff
from spanhouse_storage.size_limit.part_settings import reset_parts
from spanhouse_storage.stored_secrets import StoredSecrets
from spanhouse_storage.versions import SCHEMA_VERSION

from spanhouse_server.component_config import retention, store_config
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError
from spanhouse_server.shutdown import Shutdown
from spanhouse_server.stored_retention import (
    keep_longer_periods,
    keep_points_without_rollup,
    keep_restored_data,
    report_kept_periods,
    with_cutoffs,
)

logger = logging.getLogger("spanhouse")

_RETRY_SECONDS = 1.0
_CUTOFF_SECONDS = 5.0
_CLOCK_SECONDS = 5.0
_ENCRYPTION_WAIT_SECONDS = 60.0
_ENCRYPTION_SECONDS = 600.0
_REMOVAL_SECONDS, _EMBEDDED_REMOVAL_SECONDS = 60.0, 5.0
_RETENTION_WAIT_SECONDS = 20.0
_RETENTION_RETRY_SECONDS = 10.0


async def connect(settings: Settings, shutdown: Shutdown, *, create_database: bool) -> Store | None:
    """Open the store, and wait for it if necessary. Return None if a shutdown is requested meanwhile."""
    config = store_config(settings)
    deadline = time.monotonic() + (0.0 if settings.embedded else settings.store_wait)
    is_logged = False
    while True:
        try:
            return await asyncio.to_thread(open_store, config, create_database=create_database)
        except StoreUnavailable as error:
            if time.monotonic() >= deadline:
                raise
            if not is_logged:
                logger.warning("waiting for the store: %s", error)
                is_logged = True
        if await shutdown.wait_for(_RETRY_SECONDS):
            return None


async def choose_periods(store: Store, settings: Settings) -> Settings:
    """Return the settings with the periods of retention that apply to this store. Raises StoreError."""
    effective = await asyncio.to_thread(keep_longer_periods, store, settings)
    report_kept_periods(settings, effective)
    if not is_disk_full(store, _min_free_bytes(settings)):
        effective = await asyncio.to_thread(keep_points_without_rollup, store, effective)
    effective = await asyncio.to_thread(keep_restored_data, store, effective)
    return await asyncio.to_thread(with_cutoffs, store, effective)


async def prepare_cold_storage(store: Store, settings: Settings, *, collects: bool) -> None:
    """Check the options of cold storage, before any table changes. Raises StoreError and ConfigurationError."""
    if cold := retention(settings).cold:
        await asyncio.to_thread(check_cold_storage, store, cold)
    elif collects and settings.max_data_size and await asyncio.to_thread(has_cold_storage, store):
        raise ConfigurationError(
            "the store moves spans and logs to cold storage, which max_data_size would delete first; set "
            "cold_storage_policy again, or turn max_data_size off"
        )


def prepare_for_inserts(store: Store, settings: Settings, stack: AsyncExitStack) -> None:
    """Bring the schema and the retention up to date, as far as a collector may. Blocks, and raises StoreError."""
    if store.layout.is_cluster:  # replicated tables do not accept the migrations of several processes at once
        check_schema(store)
        _begin_retention(store, retention(settings), stack)
        return
    end_hold_if_full(store, _min_free_bytes(settings))
    if not _migrate(store, retention(settings)):
        logger.info("created the database schema (version %d)", SCHEMA_VERSION)
        apply_retention(store, retention(settings))
        return
    if not (store.expiry_hold and store.expiry_hold.is_active()):  # otherwise `follow_clock` does it later
        _begin_retention(store, retention(settings), stack)


async def prepare_secrets(store: Store, settings: Settings, tasks: BackgroundTasks, *, collects: bool) -> None:
    """Raise ConfigurationError if a secret cannot be decrypted. A collector also encrypts and removes secrets."""
    secrets = StoredSecrets(store)
    try:
        await secrets.require_readable(settings.secrets_lost_key)
    except UnreadableSecret as error:
        raise ConfigurationError(f"{error}. If the key is lost, see docs/operate/secrets.md") from None
    except StoreError as error:  # such as a damaged part. Alerting and checks still fail if they cannot decrypt.
        logger.warning("cannot check the stored secrets: %s", error)
    if collects:
        seconds = _EMBEDDED_REMOVAL_SECONDS if store.is_embedded else _REMOVAL_SECONDS
        removal = Job("remove replaced secrets", secrets.remove_replaced)
        tasks.start(removal.repeat(seconds, delay=seconds), "replaced-secrets")
    if not (collects and settings.secrets_key_file):
        return
    for path in DataDirectory(settings.data_dir).agent.glob("checks.json*"):  # of the local agent
        path.unlink()
    job = Job("encrypt the stored secrets", secrets.encrypt)
    first_attempt = tasks.start(job.attempt(), "encryption")
    await asyncio.wait([first_attempt], timeout=_ENCRYPTION_WAIT_SECONDS)
    # During a rolling update, other processes still store secrets without the new key.
    if not store.is_embedded or job.is_failing or not first_attempt.done():
        repetition = job.repeat(_ENCRYPTION_SECONDS, delay=_ENCRYPTION_SECONDS)
        tasks.start(repetition, "encryption")


def follow_clock(
    store: Store, settings: Settings, tasks: BackgroundTasks, roll_up: Callable[[], Awaitable[bool]] | None = None
) -> None:
    """Warn when the clock is set back, and let the embedded engine delete expired rows while it can be trusted.

    roll_up: see `Expiry`.
    """
    watch, hold = ClockWatch(), store.expiry_hold

    def set_retention() -> None:
        _set_retention(store, retention(settings))

    after_hold = set_retention if hold and hold.was_active else None
    expiry = Expiry(store, after_hold, roll_up=roll_up, min_free_bytes=_min_free_bytes(settings)) if hold else None

    async def check() -> None:
        if setback := watch.read_setback():
            warn_of_setback("this process", setback)
        if expiry:
            await expiry.step()

    job = Job("delete expired data", check)
    tasks.start(job.repeat(_CLOCK_SECONDS), "clock")


async def follow_size_limit(store: Store, settings: Settings, tasks: BackgroundTasks, *, collects: bool) -> None:
    """Learn what `max_data_size` has deleted, and follow the deletions of other processes while it is set."""

    async def follow() -> None:
        if not store.is_embedded:  # `promote` changes this
            await load_cutoff(store)

    task = "read what max_data_size has deleted"
    await Job(task, lambda: load_cutoff(store)).attempt()
    if collects:
        await Job("correct the time of the deletion by max_data_size", lambda: correct_cutoff(store)).attempt()
    if settings.max_data_size:
        tasks.start(Job(task, follow).repeat(seconds=_CUTOFF_SECONDS), task)
    elif collects:
        await Job("undo the table settings of max_data_size", lambda: reset_parts(store)).attempt()


def _migrate(store: Store, limits: Retention) -> int:
    try:
        return migrate(store, retention=limits)
    except DiskFull:
        if limits.restored:
            raise
        logger.warning("the disk is too full to upgrade the schema; dropping expired data, and trying again")
        drop_expired_data(store, limits)
        return migrate(store, retention=limits)


def _min_free_bytes(settings: Settings) -> int:
    return 2 * settings.disk_reserve  # with less, log records are rejected


def _begin_retention(store: Store, limits: Retention, stack: AsyncExitStack) -> None:
    """Set the retention in a thread, and wait briefly. A full disk or an earlier change can block this for long."""
    result: Future[None] = Future()
    stopping = threading.Event()
    stack.callback(stopping.set)

    def run() -> None:
        try:
            _apply_until_done(store, limits, stopping)
        except Exception as error:
            result.set_exception(error)
        else:
            result.set_result(None)

    def log_failure(_: Future[None]) -> None:
        if (error := result.exception()) and not stopping.is_set():
            logger.error("cannot change the retention: %s", error)

    threading.Thread(target=run, name="retention", daemon=True).start()
    if wait([result], _RETENTION_WAIT_SECONDS).done:
        return result.result()
    logger.warning("the store has not taken the new retention yet, continuing in the background")
    return result.add_done_callback(log_failure)


def _apply_until_done(store: Store, limits: Retention, stopping: threading.Event) -> None:
    """Retry until `stopping` is set. Only while the start still waits, a permanent error is raised instead."""
    deadline, last_code = time.monotonic() + _RETENTION_WAIT_SECONDS, -1
    while True:
        try:
            return _set_retention(store, limits)
        except StoreError as error:
            if time.monotonic() < deadline and not isinstance(error, (StoreUnavailable, QueryTimeout)):
                raise
            if (code := code_of(error.__cause__ or error) or 0) != last_code and not stopping.is_set():
                logger.warning("cannot change the retention, retrying: %s", error)
            last_code = code
        if stopping.wait(_RETENTION_RETRY_SECONDS):
            return None


def _set_retention(store: Store, limits: Retention) -> None:
    if limits.restored:
        return
    is_restored = store.is_embedded and any(rules.is_postponed for rules in read_ttls(store).values())
    with suppress(DiskFull):  # the new periods may free the disk
        record_cutoffs(store, limits.cutoffs)
    tables = apply_retention(store, limits)
    if is_restored:
        logger.info("the retention options now apply to the restored data")
    elif tables:
        logger.info("changed the retention", extra={"tables": ", ".join(tables)})

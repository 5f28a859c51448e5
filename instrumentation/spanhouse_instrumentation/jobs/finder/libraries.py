"""What is known about libraries that call the program."""

from __future__ import annotations

import sys
from collections.abc import Collection

from spanhouse_instrumentation.libraries import MODULES
from spanhouse_instrumentation.settings import Settings

RETRY_PACKAGES = {"backoff", "retry", "retrying", "stamina", "tenacity"}
INTERMEDIATE_PACKAGES = {*sys.stdlib_module_names, "anyio", "trio", "uvloop"} - {"logging"}
INTERMEDIATE_PACKAGES |= {"opentelemetry", "spanhouse_installation", "spanhouse_instrumentation", "wrapt"}
INTERMEDIATE_PACKAGES |= RETRY_PACKAGES
"""These only pass a call on, as `functools` does, repeat it, or run an event loop."""

PROCESS_POOLS = ("concurrent.futures.process.", "multiprocessing.pool.")
POOLS = (
    *PROCESS_POOLS,
    *("concurrent.futures.thread.", "sched.", "anyio._backends._asyncio.WorkerThread.", "trio._threads."),
)
"""Where these packages run jobs after all, as the beginnings of the names of functions."""

OTHER_CALLERS = (
    # These start the main function, which would hide the jobs below it.
    *("absl", "argh", "cleo", "click", "cyclopts", "django.core.management", "fire", "hydra"),
    *("twisted.internet.task", "typer", "_pytest", "pluggy"),
    # These notify listeners.
    *("apscheduler.schedulers", "blinker", "django.dispatch", "huey.signals", "logging", "sqlalchemy.event"),
    # For validators, an exception is a result.
    *("attr", "cerberus", "django.forms", "marshmallow", "pydantic", "pydantic_settings", "voluptuous", "wtforms"),
    # Temporal replays workflows, in a sandbox. Only its activities are jobs.
    "temporalio",
)
ACTIVITIES = "temporalio.worker._activity"
"""Packages and modules whose calls are no jobs, and the one module within them whose calls are."""

WEB_SERVERS = {"daphne", "flask", "granian", "gunicorn", "hypercorn", "uvicorn", "waitress", "werkzeug"}
WEB_SERVERS |= {"trio_websocket", "websockets"}
"""Whatever these call outside a span is a hook, the start of an application, an excluded request or a connection."""

_TRACED_QUEUES = {"arq", "celery", "django_tasks", "django_tasks_db", "dramatiq", "faststream", "kombu", "rq"}

TRACED_PACKAGES = {module.partition(".")[0] for module in MODULES.values()} | _TRACED_QUEUES
"""Their work has spans with the right outcome. What else they call is a hook."""

NO_WORKERS = {*_TRACED_QUEUES, "_pytest", "alembic", "joblib", "scrapy"}
"""These look like workers, but run hooks, tests, migrations, or the parts of one computation or crawl."""

AGENT_FRAMEWORKS = {"agents", "agno", "autogen", "crewai", "langchain", "langchain_core", "langgraph", "llama_index"}
AGENT_FRAMEWORKS |= {"smolagents"}
RUN_FUNCTIONS = {"ainvoke", "aquery", "arun", "invoke", "kickoff", "kickoff_async", "query", "run", "run_sync"}
RUN_FUNCTIONS |= {"aprint_response", "initiate_chat", "print_response"}
"""In these packages, the program begins the work: a call of such a function outside any span is a job."""

INSTRUCTIONS_TO_WORKERS = {"Reschedule", "Retry", "RetryTask", "_CompleteAsyncError"}
INSTRUCTIONS_TO_WORKERS |= {"CancelExecution", "TaskLockedException"}
"""With these exceptions, a job asks to be continued later, or to be skipped."""


def finds_jobs(settings: Settings, disabled: Collection[str]) -> bool:
    is_wanted = "*" not in disabled if settings.find_jobs is None else settings.find_jobs
    return is_wanted and sys.version_info >= (3, 12)

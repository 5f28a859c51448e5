"""Installed servers, clients, drivers, job queues and frameworks for which no instrumentation is known."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from importlib.metadata import Distribution, distributions


@dataclass(frozen=True, slots=True)
class _Kind:
    gap: str  # what is missing in traces, and what to do
    packages: str  # well-known packages that use no traced library
    summary: str = "(?!)"  # a pattern that finds other packages by their own description
    has_jobs: bool = False  # whether the finder gives spans to its work


_SERVER = _Kind(
    "its requests have no server spans, unless the framework is instrumented: use a traced server such as uvicorn "
    "or gunicorn, or start a SERVER span with the context of peers.extract",
    "bjoern fastwsgi meinheld mod-wsgi robyn sanic socketify",
    r"\b(?:http|web|[aw]sgi) ?server\b",
)
_CLIENT = _Kind(
    "its calls have no spans and pass on no context: start a CLIENT span, and call peers.inject on the headers",
    "aiosonic curl-cffi geventhttpclient grpclib niquests primp pycurl thrift thriftpy2 treq",
    r"\b(?:http|rpc|s?ftp|smtp|imap|ldap|ssh|websockets?) client\b",
)
_DRIVER = _Kind(
    "its queries have no spans: use it through SQLAlchemy, or start a CLIENT span with db.system.name",
    "aiomcache aiomysql aioredis apsw asyncmy clickhouse-driver coredis cx-oracle duckdb ldap3 mariadb neo4j "
    "oracledb pg8000 pylibmc pyodbc pysqlite3 pysqlite3-binary python-memcached valkey valkey-glide",
    r"\b(?:database|\w*sql|postgres|\w+db|clickhouse|redis|memcached?)\b.{0,20}\b(?:driver|client|connector)\b"
    r"|\b(?:driver|client|connector) for .{0,20}(?:database|sql|postgres|db\b)|\bdb-?api\b",
)
_BROKER = _Kind(
    "only the functions that it calls can be jobs, and they begin new traces: call peers.inject in the sender, and "
    "start a CONSUMER span with the context of peers.extract in the receiver",
    "aiomqtt nats-py paho-mqtt pulsar-client pyzmq stomp-py websockets",
    r"\bmessage queues?\b|\b(?:mqtt|stomp|nats) client\b",
)
_WORKER = _Kind(
    "its jobs and their errors have no spans: use Python 3.12 or newer without --no-find-jobs, or decorate each "
    "with tracer.start_as_current_span(NAME)",
    "aiocron apscheduler dask django-q2 huey luigi procrastinate rocketry saq schedule taskiq temporalio",
    r"\b(?:task|job|work) (?:queues?|schedul(?:er|ing))\b|\bbackground (?:tasks|jobs)\b",
    has_jobs=True,
)
_AGENT_GAP = (
    "its runs are no requests, and the errors of its tools may be missing: install an instrumentation for it, or "
    "put each run into tracer.start_as_current_span(NAME)"
)
_KNOWN_AGENT = _Kind(
    _AGENT_GAP, "ag2 agno crewai langchain langgraph llama-index-core openai-agents smolagents", has_jobs=True
)
_AGENT = _Kind(_AGENT_GAP, "dspy", r"\b(?:(?:ai|llm|multi)[ -]agents?|agentic|agents? (?:framework|sdk))\b")
_USER_INTERFACE = _Kind(
    "the runs of your functions are not requests of their own, and their errors may be missing: put each into "
    "tracer.start_as_current_span(NAME, opentelemetry.context.Context()), which also works as a decorator",
    "chainlit dash flet gradio marimo mesop nicegui panel reflex shiny solara streamlit taipy-gui",
)
_GRAPHQL = _Kind(
    "all operations have one name, and errors of resolvers are missing: run each top-level resolver in a span with "
    "the attribute graphql.operation.name",
    "ariadne graphene tartiflette",
)
FOUND_JOBS = "each of its jobs begins a trace"
_KINDS = (_SERVER, _CLIENT, _DRIVER, _WORKER, _BROKER, _KNOWN_AGENT, _AGENT, _USER_INTERFACE, _GRAPHQL)
# These are parts of traced libraries, or their packages have other names than their instrumentations.
_COVERED = re.compile(
    r"(?:opentelemetry|spanhouse|types|pytest|psycopg2?|httpcore2?|aiohttp|mysql-connector|django-tasks)(?:-.*)?"
    r"|(?:haystack|pydantic-ai)(?:-.*)?"
    r"|aiosqlite|cassandra-driver|distributed|django-apscheduler|hiredis|httplib2|motor|pyuwsgi|scylla-driver"
)


def find_gaps(instrumented_names: Collection[str], *, finds_jobs: bool = False) -> Iterator[tuple[str, str]]:
    """Yield the name of each installed package that is not traced, with the consequence and the remedy."""
    packages = find_installed_packages()
    instrumented = {_normalize(name) for name in instrumented_names}
    for name, package in packages.items():
        if name in instrumented or _COVERED.fullmatch(name):
            continue
        if kind := next((kind for kind in _KINDS if name in kind.packages.split()), None):
            yield name, FOUND_JOBS if finds_jobs and kind.has_jobs else kind.gap
        elif kind := _guess_kind(package, instrumented):
            yield name, FOUND_JOBS if finds_jobs and kind.has_jobs else f"probably {kind.gap}"


def find_installed_packages() -> dict[str, Distribution]:
    packages = {}
    for package in distributions():
        # The remains of an interrupted removal have no metadata. Python 3.15 raises an error for them.
        with suppress(FileNotFoundError):
            metadata = package.metadata
            if "Name" in metadata:
                packages[_normalize(metadata["Name"])] = package
    return packages


def _guess_kind(package: Distribution, instrumented: set[str]) -> _Kind | None:
    summary = " ".join(package.metadata.get_all("Summary") or ())
    kind = next((kind for kind in _KINDS if re.search(kind.summary, summary, re.IGNORECASE)), None)
    requirements = [requirement for requirement in package.requires or () if "extra ==" not in requirement]
    dependencies = {_normalize(re.split(r"[^\w.-]", requirement)[0]) for requirement in requirements}
    # A client that is built on a traced one has its spans. A queue that is built on Redis still loses the context.
    carriers = instrumented - {"click", "jinja2", "structlog"}
    if kind in (_WORKER, _BROKER):
        carriers = {"celery", "dramatiq", "rq"}
    elif kind is _AGENT:
        carriers = {"opentelemetry-api", *_KNOWN_AGENT.packages.split()}
    return None if dependencies & carriers else kind


def _normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()

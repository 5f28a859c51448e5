"""The test suites of other projects, and the parts of them that run."""

from dataclasses import dataclass
from pathlib import Path

_IN_SPAN = str(Path(__file__).with_name("programs") / "in_span.py")


@dataclass(frozen=True)
class Suite:
    """A test suite that accepts `--junit-xml`.

    arguments: for Python. evidence: a kind of span, or LOG, that shows that the suite was traced.
    checkout: the directory with the tests, within the sources. CPython's tests are a part of its installation.
    """

    name: str
    arguments: tuple[str, ...]
    evidence: str
    checkout: str = ""


def _cpython(name, modules, evidence="INTERNAL", only="", without=""):
    # Tests that use the internet are skipped, because the resource `network` is not enabled.
    arguments = [_IN_SPAN, "test", "--verbose", "--timeout=900", "--randseed=1", *modules.split()]
    arguments += [f"--match={pattern}" for pattern in only.split()]
    arguments += [f"--ignore={pattern}" for pattern in without.split()]
    return Suite(name, tuple(arguments), evidence)


def _library(name, paths, evidence, plugins="", without=""):
    arguments = ["-m", "pytest", "--timeout=120", "--maxfail=0", "--continue-on-collection-errors", *paths.split()]
    for plugin in ["no:cacheprovider", "pytest_timeout", *plugins.split()]:
        arguments += ["-p", plugin]
    if without:
        arguments += ["-k", " and ".join(f"not {word}" for word in without.split())]
    return Suite(name, tuple(arguments), evidence, checkout=name)


# `without` names only tests that would look up or contact another host, or the machine's syslog.
SUITES = (
    _cpython("threading", "test_threading test_threading_local test_queue test_time test_sched"),
    _cpython("asyncio", "test_asyncio.test_queues test_asyncio.test_threads test_asyncio.test_futures"),
    _cpython(
        "futures",
        "test_concurrent_futures.test_thread_pool test_concurrent_futures.test_process_pool"
        " test_concurrent_futures.test_init test_concurrent_futures.test_shutdown",
        only="ThreadPool* ProcessPoolFork[A-Z]*",
    ),
    _cpython(
        "multiprocessing",
        "test_multiprocessing_fork.test_processes test_multiprocessing_fork.test_threads",
        only="With*TestProcess With*TestSubclassingProcess With*TestQueue With*TestPool* With*TestLogging",
    ),
    _cpython("os", "test_os test_fork1 test_wait4 test_atexit"),
    _cpython("logging", "test_logging", "LOG", without="test_builtin_handlers"),
    _cpython("sqlite3", "test_sqlite3", "CLIENT"),
    _cpython("http.client", "test_httplib", "CLIENT"),
    _cpython("urllib", "test_urllib test_urllib2 test_urllib2_localnet", "CLIENT", without="*.HandlerTests.test_file"),
    _cpython("wsgiref", "test_wsgiref", "SERVER"),
    _library("djangorestframework", "tests", "SERVER", plugins="pytest_django.plugin"),
    _library("flask", "tests", "SERVER"),
    _library("jinja2", "tests", "INTERNAL"),
    _library(
        "requests",
        "tests",
        "CLIENT",
        plugins="pytest_httpbin.plugin",
        without="doesnotexist test_proxy_error test_connect_timeout test_total_timeout_connect",
    ),
    _library(
        "sqlalchemy",
        "--db=sqlite --db=aiosqlite test/engine/test_execute.py test/engine/test_logging.py"
        " test/engine/test_parseconnect.py test/engine/test_pool.py test/engine/test_reconnect.py"
        " test/engine/test_transaction.py test/dialect/sqlite/test_dialect.py test/ext/asyncio"
        " test/orm/test_session.py test/orm/test_transaction.py",
        "CLIENT",
    ),
    _library("starlette", "tests", "SERVER", plugins="anyio.pytest_plugin"),
    _library("structlog", "tests", "LOG", plugins="pytest_asyncio.plugin time_machine"),
)

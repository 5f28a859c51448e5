import asyncio

import pytest
from spanhouse_runtime.periodic import Job
from spanhouse_storage import StoreUnavailable


def job_with(*errors, **arguments):
    """Return a job that raises the errors in turn. None is a success."""
    remaining = iter(errors)

    async def work():
        if error := next(remaining):
            raise error

    return Job("count", work, **arguments)


def test_only_the_first_of_consecutive_failures_is_logged(caplog):
    job = job_with(StoreUnavailable("down"), ValueError(), None, ValueError("bug"), None, TimeoutError())
    assert [asyncio.run(job.attempt()) for _ in range(6)] == [False, False, True, False, True, False]
    assert [(record.levelname, record.message, bool(record.exc_info)) for record in caplog.records] == [
        ("WARNING", "cannot count, retrying: down", False),
        ("ERROR", "cannot count, retrying: bug", True),
        ("WARNING", "cannot count, retrying: TimeoutError", False),
    ]


def test_job_repeats_after_errors_until_it_is_cancelled(caplog):
    errors = KeyError(), ValueError("bug"), asyncio.CancelledError()
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(job_with(*errors, silent_errors=(KeyError,), log_fields={"tenant": "shop"}).repeat(0))
    assert [(record.message, record.tenant) for record in caplog.records] == [("cannot count, retrying: bug", "shop")]

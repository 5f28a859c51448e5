import pytest
from spanhouse_instrumentation.concurrency.processes import Job


@pytest.mark.parametrize("name", ["context", "function", "self"])
def test_job_accepts_any_keyword_argument(name):
    assert Job(dict)(**{name: 1}) == {name: 1}

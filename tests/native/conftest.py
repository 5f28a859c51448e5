import re

import pytest

from tests.native.records import NOW
from tests.support.clock import using_clock


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def record_name(request):
    """Return the name of the record of a test, and stop the clock from which its items get their times."""
    module = request.module.__name__.rpartition(".test_")[2]
    test = re.sub(r"\W+", "-", request.node.name.removeprefix("test_")).strip("-")
    with using_clock(lambda: NOW):
        yield f"{module}.{test}"

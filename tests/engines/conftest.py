"""Runs all tests of an installation in one process, so that it starts only once.

The mark `xdist_group` of pytest-xdist 3.8 has no effect with pytest 9.2.
"""

import re

import pytest
from xdist.scheduler import LoadScopeScheduling

from tests.engines.shop import Shop


class _ByInstallation(LoadScopeScheduling):
    def _split_scope(self, nodeid):
        installation = re.search(r"test_product.*?\[(26\.\d+|newest(-without-previews)?)", nodeid)
        return installation[1] if installation else nodeid


@pytest.fixture(scope="module")
def shop_data(tmp_path_factory):
    return Shop(tmp_path_factory.mktemp("reference") / "data")


def pytest_xdist_make_scheduler(config, log):
    return _ByInstallation(config, log)

"""What a new user reads first stays short. Words are counted as `wc -w` counts them."""

import pytest

from tests.packaging.conftest import ROOT


@pytest.mark.parametrize(("page", "limit"), [("README.md", 1_200), ("docs/start/tutorial.md", 1_500)])
def test_first_pages_stay_short(page, limit):
    assert 0 < len((ROOT / page).read_text("utf-8").split()) <= limit

import pytest


@pytest.mark.slow
def test_filter_that_is_too_large_is_refused_with_advice_that_works(tenant):
    conditions = [f"a = {number}" for number in range(100)]
    assert "several steps" in tenant.send("/deletions/preview", {"where": " or ".join(conditions)}, 400)["detail"]
    assert tenant.send("/deletions/preview", {"where": " or ".join(conditions[:10])})["spans"] == 0

"""The paths by which clients test a data source of Prometheus."""

import pytest


@pytest.mark.parametrize("state", ["Healthy", "Ready"])
def test_probe_succeeds(service, state):
    response = service.response(f"/prometheus/-/{state.lower()}")

    assert (response.status_code, response.text) == (200, f"Spanhouse is {state}.\n")

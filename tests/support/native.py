"""Tests with and without spanhouse-native, which `make install` builds if cargo is installed."""

import os

import pytest
from spanhouse_storage import native


def require_native():
    """Skip a test if the module is missing, or fail with NATIVE_BUILD=required."""
    if problem := native.find_problem():
        if os.environ.get("NATIVE_BUILD") == "required":
            pytest.fail(problem)
        pytest.skip(problem)


def remove_native(patch):
    patch.setattr(native, "find_problem", lambda: "spanhouse-native is not installed")

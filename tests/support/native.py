"""Tests with and without spanhouse-native."""

from spanhouse_storage import native


def require_native():
    native.require_module()


def remove_native(patch):
    patch.setattr(native, "find_problem", lambda: "spanhouse-native is not installed")

"""Hooks that patch a library when the program imports it. A library that is never imported costs nothing."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType

import wrapt

from spanhouse_instrumentation.errors import is_raising_errors, warn_once


def when_imported(name: str, patch: Callable[[ModuleType], None]) -> None:
    """Call `patch` with a module, now if the module is already imported, or otherwise right after its import.

    Errors of `patch` are suppressed, because wrapt would raise them from the program's import statement.
    """

    def apply(module: ModuleType) -> None:
        try:
            patch(module)
        except Exception as error:
            if is_raising_errors():
                raise
            warn_once(f"{name} is not instrumented completely: {type(error).__name__}", error)

    wrapt.register_post_import_hook(apply, name)

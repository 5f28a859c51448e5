"""Whether an exception of the program is a failure that a library has hidden.

A traceback ends where its exception was caught, so it tells afterwards who has done that:

    agents.tools   call_tool   except Exception: return "the tool has failed"
    shop.tools     find_order  raise KeyError(order)

It is no failure if the program has caught it, or if the library expects it, as it does its own exceptions.
"""

from __future__ import annotations

from spanhouse_instrumentation.jobs.finder.callers import Callers
from spanhouse_instrumentation.jobs.finder.frames import is_intermediate, is_other_caller, package_of
from spanhouse_instrumentation.jobs.finder.libraries import INSTRUCTIONS_TO_WORKERS, RETRY_PACKAGES, TRACED_PACKAGES

_ANSWERS = (NotImplementedError, StopAsyncIteration, StopIteration, Warning)


def is_hidden_failure(callers: Callers, error: BaseException) -> bool:
    libraries, entry = [], error.__traceback__
    if entry is None or package_of(entry.tb_frame) in RETRY_PACKAGES:
        return False
    while entry is not None and not callers.is_own(entry.tb_frame):
        if not is_intermediate(entry.tb_frame):
            libraries.append(entry.tb_frame)
        entry = entry.tb_next
    if not libraries or entry is None or isinstance(error, _ANSWERS):
        return False
    catcher = libraries[0]
    if is_other_caller(catcher) or package_of(catcher) in TRACED_PACKAGES:
        return False
    # The packages of one family, such as `langchain` and `langchain_core`, share their exceptions.
    families = {package_of(frame).partition("_")[0] for frame in libraries}
    is_expected = any(kind.__module__.replace("_", ".").partition(".")[0] in families for kind in type(error).__mro__)
    return not is_expected and type(error).__name__ not in INSTRUCTIONS_TO_WORKERS

"""What a frame on the stack tells: whose code it runs, and how it calls the next one."""

from __future__ import annotations

import inspect
from enum import Enum, auto
from opcode import opname
from types import CodeType, FrameType, FunctionType

from spanhouse_instrumentation.jobs.finder.libraries import ACTIVITIES, INTERMEDIATE_PACKAGES, OTHER_CALLERS, POOLS

_OTHER_PREFIXES = tuple(f"{name}." for name in OTHER_CALLERS)
_CALLS = {"CALL", "CALL_KW"}


class Way(Enum):
    STORED_ARGUMENTS = auto()
    NO_ARGUMENTS = auto()
    FIXED_ARGUMENTS = auto()


def module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def package_of(frame: FrameType) -> str:
    return module_of(frame).partition(".")[0]


def name_of(frame: FrameType) -> str:
    return f"{module_of(frame)}.{frame.f_code.co_qualname}"


def is_pool(frame: FrameType) -> bool:
    return name_of(frame).startswith(POOLS)


def is_intermediate(frame: FrameType) -> bool:
    return package_of(frame) in INTERMEDIATE_PACKAGES and not is_pool(frame)


def is_other_caller(frame: FrameType) -> bool:
    return name_of(frame).startswith(_OTHER_PREFIXES) and module_of(frame) != ACTIVITIES


def read_way(code: CodeType, position: int) -> Way | None:
    """Return how an instruction calls, or None if it is no call, as for a property or an operator."""
    instructions = code.co_code
    while opname[instructions[position]] == "CACHE":  # the position can be in the data that follow an instruction
        position -= 2
    name, argument_count = opname[instructions[position]], instructions[position + 1]
    if name in _CALLS:
        return Way.FIXED_ARGUMENTS if argument_count else Way.NO_ARGUMENTS
    return Way.STORED_ARGUMENTS if name in ("CALL_FUNCTION_EX", "SEND") else None


def find_wrapped(frame: FrameType) -> FunctionType | None:
    """Return the decorated function if a frame is that of a decorator's wrapper."""
    code = frame.f_code
    if not (code.co_flags & inspect.CO_VARARGS and code.co_freevars):
        return None
    functions = [value for value in map(frame.f_locals.get, code.co_freevars) if type(value) is FunctionType]
    return functions[0] if len(functions) == 1 else None

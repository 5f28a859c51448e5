"""Defaults for a process with little memory or few cores, and warnings about options that do not fit."""

from collections.abc import Iterator

from spanhouse_runtime.resources import Resources
from spanhouse_runtime.units import format_size

from spanhouse_server.configuration.settings import GIB, MIB, Settings

# The share of the memory above which an option is too large. A body or segment is copied several times.
_MAX_SHARES = {"engine_memory": 0.7, "query_memory": 0.5, "max_body": 0.125, "segment_bytes": 0.0625}


def full_memory(settings: Settings) -> int:
    """Return the memory for which the defaults are made."""
    return 2 * GIB if settings.embedded else GIB


def reduced_defaults(settings: Settings, resources: Resources) -> Iterator[tuple[str, int, str]]:
    """Yield each option whose default is lower with these resources, its value and the reason."""
    reason = f"default for {_format_memory(resources)} of memory"
    if resources.is_below(full_memory(settings)):
        for name in _sizes(settings):
            size = resources.scale(getattr(Settings, name), full_memory(settings))
            if name == "engine_memory":  # the rest of the process needs less than half
                size = min(max(256, resources.memory * 9 // 16 // MIB) * MIB, Settings.engine_memory)
            yield name, size, reason
    if settings.embedded and resources.is_below(GIB):  # so that queries leave memory for inserts and merges
        yield "query_clients", 2, reason
    if resources.cores < Settings.query_threads:
        yield "query_threads", resources.cores, "default for one core"


def memory_warnings(settings: Settings, resources: Resources) -> Iterator[str]:
    limit, consequence = f"only {_format_memory(resources)} of memory", "the kernel may kill the process"
    minimum = 512 * MIB if settings.embedded else 256 * MIB
    if resources.is_below(minimum):
        yield f"{limit} is available, but Spanhouse needs {format_size(minimum)}: {consequence}; raise the limit"
        return
    for name in _sizes(settings):
        size, maximum = getattr(settings, name), int(resources.memory * _MAX_SHARES[name])
        if size > maximum:
            advice = f"set it to at most {maximum // MIB}MiB, or raise the limit"
            yield f"{name} is {format_size(size)}, but {limit} is available: {consequence}; {advice}"


def _sizes(settings: Settings) -> list[str]:
    return [name for name in _MAX_SHARES if settings.embedded or name != "engine_memory"]


def _format_memory(resources: Resources) -> str:
    return f"{resources.memory // MIB}MiB"

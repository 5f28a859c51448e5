"""List of the installed libraries that would be instrumented, and reasons why others would not be."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Literal

from opentelemetry.instrumentation.bootstrap_gen import default_instrumentations, libraries
from opentelemetry.instrumentation.dependencies import get_dependency_conflicts, get_dist_dependency_conflicts
from opentelemetry.util._importlib_metadata import EntryPoint, entry_points
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from spanhouse_instrumentation.coexistence.own_tracing import STEPS
from spanhouse_instrumentation.jobs.finder.libraries import finds_jobs
from spanhouse_instrumentation.launcher.gaps import FOUND_JOBS, find_gaps, find_installed_packages
from spanhouse_instrumentation.libraries import MODULES
from spanhouse_instrumentation.otel_variables import disabled_names
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.lazy import default_exclusion
from spanhouse_instrumentation.startup.newer_versions import has_newer_version
from spanhouse_instrumentation.startup.patches import OWN_INSTRUMENTATIONS

# Upstream lists these packages because other instrumentations use them, or for a part of another library.
_EXCLUDED_LIBRARIES = ("asgiref", "pydantic")


@dataclass(frozen=True, slots=True)
class InstrumentationStatus:
    """Whether the instrumentation of a library is active."""

    name: str
    # `jobs` if only the finder traces it, `off` for a reason that users can change, `absent` without the library
    state: Literal["on", "jobs", "off", "absent"]
    reason: str = ""


def list_instrumentations(settings: Settings, environment: Mapping[str, str]) -> list[InstrumentationStatus]:
    """Return which instrumentations are active, also those that are not installed although their library is."""
    # Later entries win. Several packages can instrument one library, as for OpenAI's client.
    statuses = {status.name.lower(): status for status in _find_missing()}
    for entry_point in entry_points(group="opentelemetry_instrumentor"):
        statuses[entry_point.name] = _check_instrumentation(entry_point, settings, environment)
    for name, patches in OWN_INSTRUMENTATIONS.items():
        statuses[name] = InstrumentationStatus(name, "on" if any(map(_is_installed, patches)) else "absent")

    disabled = disabled_names(environment.get("OTEL_PYTHON_DISABLED_INSTRUMENTATIONS", ""))
    for name in statuses:
        if disabled & {name, "*"}:
            statuses[name] = InstrumentationStatus(name, "off", "disabled by OTEL_PYTHON_DISABLED_INSTRUMENTATIONS")

    # APScheduler's patch only separates its jobs. Temporal's own tracing is an addition to those that are found.
    traced = {*statuses, *STEPS} - {"apscheduler", "temporalio"}
    for name, gap in find_gaps(traced | disabled, finds_jobs=finds_jobs(settings, disabled)):
        statuses[name] = InstrumentationStatus(name, "jobs" if gap == FOUND_JOBS else "off", gap)
    return sorted(statuses.values(), key=lambda status: status.name.lower())


def _is_installed(module: str) -> bool:
    return find_spec(module.partition(".")[0]) is not None


def find_steps() -> dict[str, str]:
    """Return what turns on the tracing of each installed library that has its own."""
    installed = find_installed_packages().keys()
    return {name: step.text for name, step in STEPS.items() if installed & {name, *step.packages}}


def _check_instrumentation(
    entry_point: EntryPoint, settings: Settings, environment: Mapping[str, str]
) -> InstrumentationStatus:
    name = entry_point.name
    if not _is_installed(MODULES.get(name, "sys")):
        return InstrumentationStatus(name, "absent")
    if name == "system_metrics" and "psutil" not in find_installed_packages():
        return InstrumentationStatus(name, "off", "pip install psutil")
    if reason := default_exclusion(name, settings, environment):
        return InstrumentationStatus(name, "off", reason)
    conflict = get_dist_dependency_conflicts(entry_point.dist) if entry_point.dist else None
    if conflict is None or has_newer_version(name):
        return InstrumentationStatus(name, "on")
    if conflict.found or conflict.found_any:
        version = conflict.found or ", ".join(conflict.found_any)
        requirement = conflict.required or " or ".join(conflict.required_any)
        reason = f"{version} is installed, but it needs {str(requirement).partition(';')[0]}"
        return InstrumentationStatus(name, "off", reason)
    return InstrumentationStatus(name, "absent")


def _find_missing() -> list[InstrumentationStatus]:
    installed_packages = find_installed_packages()
    requirements = [
        (requirement.partition("==")[0].removeprefix("opentelemetry-instrumentation-"), requirement)
        for requirement in default_instrumentations
        if "asyncio" not in requirement  # it would be off
    ]
    for row in libraries:
        library = row["library"].partition(" ")[0]
        if canonicalize_name(Requirement(row["library"]).name) not in installed_packages:
            continue
        is_supported = has_newer_version(library) or not get_dependency_conflicts([row["library"]])
        if is_supported and library not in _EXCLUDED_LIBRARIES:
            requirements.append((library, row["instrumentation"]))
    return [
        InstrumentationStatus(name, "off", f"pip install {requirement!r}")
        for name, requirement in requirements
        if requirement.partition("==")[0].partition(">")[0] not in installed_packages
    ]

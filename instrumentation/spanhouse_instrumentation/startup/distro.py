"""OpenTelemetry distribution that loads the instrumentations; `OTEL_PYTHON_DISTRO=spanhouse` selects it."""

from __future__ import annotations

import os
from functools import cached_property
from typing import Any

from opentelemetry.instrumentation.distro import BaseDistro  # type: ignore[attr-defined]  # not typed
from opentelemetry.util._importlib_metadata import EntryPoint

from spanhouse_instrumentation.coexistence.conventions import use_stable_conventions
from spanhouse_instrumentation.coexistence.own_tracing import name_steps_when_imported
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.jobs.finder.libraries import finds_jobs
from spanhouse_instrumentation.otel_variables import disabled_names
from spanhouse_instrumentation.own_environment import own_environment
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.configurator import SpanhouseConfigurator
from spanhouse_instrumentation.startup.environment import prepare_environment
from spanhouse_instrumentation.startup.exporters import exporter_names
from spanhouse_instrumentation.startup.lazy import disable_message_spans, instrument_when_imported
from spanhouse_instrumentation.startup.patches import OWN_INSTRUMENTATIONS, patch_when_imported


class SpanhouseDistro(BaseDistro):  # type: ignore[misc]
    """An OpenTelemetry distribution that sets defaults, and instruments each library when it is imported."""

    @cached_property
    def _settings(self) -> Settings:
        return Settings.read(os.environ)

    @suppress_errors(default=None)
    def _configure(self, **kwargs: Any) -> None:
        prepare_environment(os.environ)
        if os.environ.get("OTEL_PYTHON_CONFIGURATOR", "spanhouse") == "spanhouse":
            SpanhouseConfigurator().configure()  # the patches below need its providers
        when_imported("opentelemetry.instrumentation._semconv", use_stable_conventions)
        if not self._settings.asgi_message_spans:
            disable_message_spans()
        excluded_names = disabled_names(os.environ.get("OTEL_PYTHON_DISABLED_INSTRUMENTATIONS", ""))
        for name in OWN_INSTRUMENTATIONS:
            if not excluded_names & {name, "*"}:
                patch_when_imported(name)
        if "*" not in excluded_names:
            name_steps_when_imported(excluded_names)
        if finds_jobs(self._settings, excluded_names):
            from spanhouse_instrumentation.jobs.finder.events import find_jobs

            find_jobs(self._settings, excluded_names)
        elif self._settings.find_jobs:
            warn_once("SPANHOUSE_OTEL_FIND_JOBS is ignored: it needs Python 3.12 or newer")
        if not excluded_names & {"logging", "*"} and exporter_names("logs", own_environment(os.environ)):
            from spanhouse_instrumentation.logs.forwarding import forward_logging

            forward_logging(self._settings, os.environ)

    @suppress_errors(default=None)
    def load_instrumentor(self, entry_point: EntryPoint, **kwargs: Any) -> None:
        # Versions are checked when the library is imported, whatever `skip_dep_check` says.
        instrument_when_imported(entry_point, self._settings)

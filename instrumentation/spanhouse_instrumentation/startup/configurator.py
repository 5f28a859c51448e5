"""Configurator of OpenTelemetry's SDK, which `OTEL_PYTHON_CONFIGURATOR=spanhouse` selects."""

from __future__ import annotations

import atexit
import os
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from opentelemetry.metrics import NoOpMeterProvider, set_meter_provider
from opentelemetry.propagate import set_global_textmap
from opentelemetry.sdk.resources import Resource
from opentelemetry.trace import get_tracer_provider

from spanhouse_instrumentation.conformance import fix_propagators
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.lifecycle.bodies import finish_all_bodies
from spanhouse_instrumentation.lifecycle.crash import report_crash
from spanhouse_instrumentation.own_environment import default_variable, own_environment
from spanhouse_instrumentation.own_providers import providers
from spanhouse_instrumentation.resource.build import build_resource
from spanhouse_instrumentation.resource.instance_id import keep_instance_id
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.environment import prepare_environment
from spanhouse_instrumentation.startup.propagation import MultiFormatPropagator
from spanhouse_instrumentation.startup.providers import install_providers

_DETECTORS = "OTEL_EXPERIMENTAL_RESOURCE_DETECTORS"


class SpanhouseConfigurator:
    """A configurator that sets up OpenTelemetry's resource, providers and propagator, once per process."""

    # It does not inherit from the SDK's configurator, whose module imports all of the SDK.
    _is_configured = False

    @suppress_errors(default=None)
    def configure(self, **_arguments: Any) -> None:
        if SpanhouseConfigurator._is_configured:
            return
        SpanhouseConfigurator._is_configured = True
        prepare_environment(os.environ)
        fix_propagators()
        if not os.environ.get("OTEL_PROPAGATORS"):
            set_global_textmap(MultiFormatPropagator())
        settings = Settings.read(os.environ)
        if os.environ.get("OTEL_CONFIG_FILE"):
            if os.environ.get("SPANHOUSE_OTEL_NOISE", "").strip():
                warn_once("SPANHOUSE_OTEL_NOISE does not work with OTEL_CONFIG_FILE, so no metrics are sent")
                set_meter_provider(NoOpMeterProvider())  # it cannot be replaced
            if os.environ.get("SPANHOUSE_OTEL_PROFILE_AFTER", "").strip():
                warn_once("profiling is off: it does not work with OTEL_CONFIG_FILE")
            from spanhouse_instrumentation.startup.config_file import configure_from_file  # imports all of the SDK

            configure_from_file(settings)
            # These run before the providers shut down, because later callbacks run first.
            atexit.register(finish_all_bodies)
            atexit.register(report_crash)
        else:
            profiling = _start_profiling(settings)
            with _detecting_resources():
                resource = build_resource(settings, os.environ).merge(profiling)
                install_providers(settings, own_environment(os.environ), resource)
        if final_resource := getattr(providers.tracer or get_tracer_provider(), "resource", None):
            keep_instance_id(final_resource)


@contextmanager
def _detecting_resources() -> Iterator[None]:
    """Use our default detectors within the block, and when providers from this block detect again after a fork."""
    stack = ExitStack()
    # A child calls the functions in the order of their registration, so those of the providers run between ours.
    register = getattr(os, "register_at_fork", lambda **_: None)
    register(after_in_child=lambda: stack.enter_context(default_variable(_DETECTORS)))
    try:
        with default_variable(_DETECTORS):
            yield
    finally:
        register(after_in_child=stack.close)


@suppress_errors(default=Resource.get_empty())
def _start_profiling(settings: Settings) -> Resource:
    """Start profiling if it is on; return the resource by which a reader knows that spans without stacks were fast."""
    if not settings.profile_after:
        return Resource.get_empty()
    if sysconfig.get_config_var("Py_GIL_DISABLED"):
        warn_once("profiling is off: free-threaded Python cannot safely read the stacks of other threads")
        return Resource.get_empty()
    if (3, 11, 0) <= sys.version_info[:3] < (3, 11, 2):
        warn_once("profiling is off: Python 3.11.0 and 3.11.1 can crash when they read stacks; use a newer version")
        return Resource.get_empty()
    from spanhouse_instrumentation.profiling.sampler import StackSampler

    StackSampler(settings.profile_after, settings.packages).install()
    return Resource({"spanhouse.profile.after_ms": round(settings.profile_after * 1000)})

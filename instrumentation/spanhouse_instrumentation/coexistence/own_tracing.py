"""Libraries with tracing of their own, which is turned on where that changes nothing else for the program."""

from __future__ import annotations

import os
from collections.abc import Collection
from functools import partial
from types import ModuleType
from typing import Any, NamedTuple

from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.own_providers import providers

_CONTENT = "OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT"


class Step(NamedTuple):
    """What turns on the tracing of a library. module: its import shows that the program uses the library.

    packages: the distributions that can have the code. variable: if it is set, the user knows the step.
    """

    text: str
    module: str
    packages: tuple[str, ...] = ()
    variable: str = ""


# These steps change messages, stored data or logging, or send content, so they are the user's decision.
STEPS = {
    "apache-airflow": Step(
        "set AIRFLOW__TRACES__OTEL_ON=True and OTEL_TRACES_EXPORTER=otlp_proto_http",
        "airflow",
        ("apache-airflow-core",),
        "AIRFLOW__TRACES__OTEL_ON",
    ),
    "dbos": Step('add "enable_otlp": True to its configuration', "dbos"),
    "google-cloud-pubsub": Step(
        "pass enable_open_telemetry_tracing=True to PublisherOptions and SubscriberOptions", "google.cloud.pubsub_v1"
    ),
    "litellm": Step('add "otel" to litellm.callbacks, which also sends prompts and answers', "litellm"),
    "pgqueuer": Step("pass tracer=OpenTelemetryTracing() to PgQueuer and Queries", "pgqueuer"),
    "prefect": Step("on by default; keep PREFECT_CLOUD_ENABLE_ORCHESTRATION_TELEMETRY=true", ""),
    "temporalio": Step(
        "pass interceptors=[temporalio.contrib.opentelemetry.TracingInterceptor()] to Client.connect",
        "temporalio.client",
    ),
}


def name_steps_when_imported(disabled: Collection[str]) -> None:
    for name, step in STEPS.items():
        if step.module and name not in disabled and step.variable not in os.environ:
            when_imported(step.module, partial(_name_step, name))


def _name_step(name: str, _library: ModuleType) -> None:
    warn_once(f"{name} has tracing of its own, which completes its traces. If it is off, {STEPS[name].text}")


def trace_pydantic_ai(pydantic_ai: Any) -> None:
    """Set the default for all agents, which the program's own call or the option of an agent replaces."""
    has_content = os.environ.get(_CONTENT, "").lower() in ("true", "span_only", "span_and_event")
    settings = pydantic_ai.InstrumentationSettings(
        tracer_provider=providers.tracer,
        meter_provider=providers.meter,
        include_content=has_content,
        include_binary_content=has_content,
    )
    pydantic_ai.Agent.instrument_all(settings)

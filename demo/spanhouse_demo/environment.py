"""Environment variables for the demo shop's services, which configure how they send telemetry."""

import os
from importlib.metadata import version
from importlib.util import find_spec

from spanhouse_demo.extra import installed_instrumentations
from spanhouse_demo.fault import SLOW_CODE
from spanhouse_demo.options import DemoOptions
from spanhouse_demo.plan import JOURNEYS_VARIABLE, RATE_VARIABLE, SEED_VARIABLE
from spanhouse_demo.rundir import DIRECTORY_VARIABLE, INSTANCE_VARIABLE, RunDirectory
from spanhouse_demo.topology import SERVICES, Instance, Service

# Without spanhouse-instrumentation, the services use the distribution of OpenTelemetry.
_HAS_OURS = find_spec("spanhouse_instrumentation") is not None
# The shop imports these libraries, whose instrumentations spanhouse-instrumentation brings without installing them.
_BUNDLED = {"exceptions", "jinja2", "urllib", "urllib3"}
# Settings of the user's shell for tracing and proxies would change the traces of the shop.
_NOT_INHERITED = ("OTEL_", "SHOP_")
_SHARED_RESOURCE = {"service.namespace": "shop", "deployment.environment.name": "demo"}


def service_environment(instance: Instance, directory: RunDirectory, options: DemoOptions) -> dict[str, str]:
    """Return all environment variables for an instance of a service of the demo shop."""
    (service,) = (service for service in SERVICES if service.name == instance.service)
    environment = {name: value for name, value in os.environ.items() if _is_inherited(name)}
    environment |= _telemetry(service, options) | {
        DIRECTORY_VARIABLE: os.fspath(directory.path),
        INSTANCE_VARIABLE: instance.name,
        "OTEL_RESOURCE_ATTRIBUTES": ",".join(f"{key}={value}" for key, value in _resource(instance).items()),
        "TMPDIR": os.fspath(directory.scratch),
        "PYTHONUNBUFFERED": "1",
        RATE_VARIABLE: str(options.rate),
        SEED_VARIABLE: str(options.seed),
    }
    if options.journeys is not None:
        environment[JOURNEYS_VARIABLE] = str(options.journeys)
    if SLOW_CODE in options.faults and service.name == SLOW_CODE.service:
        # As with `spanhouse-run --profile`. An installed package would otherwise count as a library.
        environment |= {"SPANHOUSE_OTEL_PROFILE_AFTER": "100ms", "SPANHOUSE_OTEL_PACKAGES": "spanhouse_demo"}
    return environment


def shop_tenant(options: DemoOptions) -> str | None:
    """Return the tenant to which the server routes the whole shop by an attribute, if it does."""
    tenants = _SHARED_RESOURCE | {"deployment.environment": _SHARED_RESOURCE["deployment.environment.name"]}
    return tenants.get(options.tenant_attribute or "")


def _resource(instance: Instance) -> dict[str, str]:
    return _SHARED_RESOURCE | {
        "service.version": version("spanhouse") + instance.version_suffix,
        # The process id keeps the metrics of two shops apart.
        "service.instance.id": f"{instance.name}.{os.getpid()}",
        "cloud.availability_zone": instance.zone,
    }


def _telemetry(service: Service, options: DemoOptions) -> dict[str, str]:
    endpoint = options.otlp_grpc_url if service.protocol == "grpc" else options.otlp_http_url
    # The gRPC exporter has no value for "no compression".
    plain = {} if service.protocol == "grpc" else {"OTEL_EXPORTER_OTLP_COMPRESSION": "none"}
    compression = {"OTEL_EXPORTER_OTLP_COMPRESSION": "gzip"} if service.gzip else plain
    return compression | {
        "OTEL_SERVICE_NAME": service.name,
        "OTEL_TRACES_EXPORTER": "otlp",
        "OTEL_METRICS_EXPORTER": "otlp",
        "OTEL_METRIC_EXPORT_INTERVAL": "5000",  # milliseconds, instead of a minute
        # As with `spanhouse-run --logs`. OpenTelemetry's own handler would empty the log files of the services.
        "OTEL_LOGS_EXPORTER": "otlp" if _HAS_OURS else "none",
        "OTEL_EXPORTER_OTLP_PROTOCOL": service.protocol,
        "OTEL_EXPORTER_OTLP_ENDPOINT": endpoint,
        # Two seconds, so that a closed endpoint does not delay the shutdown. OpenTelemetry's exporters expect seconds.
        "OTEL_EXPORTER_OTLP_TIMEOUT": "2000" if _HAS_OURS else "2",
        "OTEL_BSP_SCHEDULE_DELAY": "500",  # milliseconds, so that traces appear quickly
        "OTEL_PROPAGATORS": "tracecontext,baggage",
        "OTEL_SEMCONV_STABILITY_OPT_IN": "http,database",
        # Explicit, because other distributions may be installed.
        "OTEL_PYTHON_DISTRO": "spanhouse" if _HAS_OURS else "distro",
        "OTEL_PYTHON_CONFIGURATOR": "spanhouse" if _HAS_OURS else "configurator",
        "OTEL_PYTHON_DISABLED_INSTRUMENTATIONS": ",".join(
            sorted((installed_instrumentations() | _BUNDLED) - {*service.instrumentations, "logging"})
        ),
    }


def _is_inherited(name: str) -> bool:
    return not name.startswith(_NOT_INHERITED) and not name.lower().endswith("_proxy")

"""Instance ids of forked processes that begin with the configured id, which the SDK would replace by a random one."""

from __future__ import annotations

import os
from typing import Any

from opentelemetry.sdk import resources
from opentelemetry.sdk.resources import SERVICE_INSTANCE_ID, Resource

from spanhouse_instrumentation.errors import suppress_errors


@suppress_errors(default=None)
def keep_instance_id(resource: Resource) -> None:
    """Give forked processes the id `<configured id>:<process id>`, unless the resource has the SDK's random id.

    The ids have to differ, because each process has its own cumulative metrics.
    """
    detector: Any = resources.ServiceInstanceIdResourceDetector
    detect_random_id = detector.detect
    instance_id = resource.attributes.get(SERVICE_INSTANCE_ID)
    if not instance_id or instance_id == detector().detect().attributes[SERVICE_INSTANCE_ID]:
        return
    parent_pid = os.getpid()

    # The providers of traces, metrics and logs call this after each fork.
    def detect(self: Any) -> Any:
        pid = os.getpid()
        return detect_random_id(self) if pid == parent_pid else Resource({SERVICE_INSTANCE_ID: f"{instance_id}:{pid}"})

    detector.detect = detect

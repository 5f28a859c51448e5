"""Endpoints for the configuration and the health, from which amtool reads the routes."""

from importlib.metadata import version
from typing import Any

import yaml
from pydantic import RootModel
from spanhouse_query.interface.endpoints import NoParameters, Problem
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.config_file import format_duration_ms
from starlette.responses import PlainTextResponse, Response

from spanhouse_alerting.http_api.alertmanager.adapter import Message, Time
from spanhouse_alerting.http_api.alertmanager.alerts import ReceiverName, ReceiversParameters
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile
from spanhouse_alerting.routing.time_intervals import Period
from spanhouse_alerting.service import Alerting

_ALERTMANAGER_VERSION = "0.25.0"
"""The version whose API is supported. amtool warns if its own differs."""
_WEEKDAYS = ("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday")
_NOTE = "# The settings of receivers are left out, because they contain secrets.\n"


class GettableReceiver(ReceiverName):
    """A receiver with its labels."""

    labels: dict[str, str]


class ReceiverNames(RootModel[list[GettableReceiver]]):
    """Receivers, in the order of the file."""


class AlertmanagerStatus(Message):
    """The version and the configuration, without the settings of receivers. uptime: when the process started."""

    cluster: dict[str, str | list[str]]
    config: dict[str, str]
    uptime: Time
    version_info: dict[str, str]


async def list_receivers(alerting: Alerting, context: RequestContext, parameters: ReceiversParameters) -> ReceiverNames:
    receivers = parameters.select_receivers(alerting.config(context.reader.tenant).router)
    return ReceiverNames([GettableReceiver(name=name, labels=labels) for name, labels in receivers.items()])


async def alertmanager_status(
    alerting: Alerting, context: RequestContext, parameters: NoParameters
) -> AlertmanagerStatus:
    build = {"version": _ALERTMANAGER_VERSION, "revision": version("spanhouse"), "branch": "Spanhouse"}
    return AlertmanagerStatus(
        cluster={"status": "disabled", "peers": []},
        config={"original": _public_configuration(alerting.config(context.reader.tenant).alertmanager_file)},
        uptime=alerting.started_at,
        version_info=build | dict.fromkeys(("buildUser", "buildDate", "goVersion"), ""),
    )


async def alertmanager_healthy(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> Response:
    return PlainTextResponse("OK")


async def alertmanager_ready(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> Response:
    if alerting.status().store_error:
        raise Problem(503, "store-unavailable", "The store is unavailable", "the store is unavailable")
    return PlainTextResponse("OK")


def _public_configuration(file: AlertmanagerFile) -> str:
    """Return a valid file with the same routing. Only sections that cannot contain secrets are copied."""
    document: dict[str, Any] = {
        "global": {"resolve_timeout": format_duration_ms(file.global_.resolve_timeout)},
        **file.model_dump(mode="json", by_alias=True, exclude_defaults=True, include={"route", "inhibit_rules"}),
        "receivers": [{"name": receiver.name} for receiver in file.receivers],
    }
    _remove_labels(document["route"])
    for name, interval in file.intervals_by_name.items():
        periods = [_format_period(period) for period in interval.time_intervals]
        document.setdefault("time_intervals", []).append({"name": name, "time_intervals": periods})
    return _NOTE + yaml.safe_dump(document, sort_keys=False, allow_unicode=True)


def _remove_labels(route: dict[str, Any]) -> None:
    """Remove a key that does not affect routing, and that the amtool of the reported version rejects."""
    route.pop("labels", None)
    for child in route.get("routes", ()):
        _remove_labels(child)


def _format_period(period: Period) -> dict[str, Any]:
    # The amtool of the reported version rejects a range that passes the end of the week.
    keys = period.model_copy(update={"weekdays": period.weekday_ranges}).model_dump(exclude_defaults=True)
    for times in keys.get("times", ()):
        times.update({key: f"{minutes // 60:02}:{minutes % 60:02}" for key, minutes in times.items()})
    for key in keys.keys() - {"times", "location"}:
        keys[key] = [":".join(_WEEKDAYS[end] if key == "weekdays" else str(end) for end in ends) for ends in keys[key]]
    return keys

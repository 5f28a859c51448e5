"""Alerts for the Alert API of Opsgenie."""

import re
from collections.abc import Iterator
from functools import partial
from typing import Self

from pydantic import Field, SecretStr, model_validator
from spanhouse_runtime.config_file import Problem, Section

from spanhouse_alerting.delivery.exchange import truncate
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import HttpIntegration, named_template
from spanhouse_alerting.receivers.report_text import HTML, ReportText

_RESPONDER_TYPES = ("team", "teams", "user", "escalation", "schedule")
_MAX_DETAILS_LENGTH = 8000
_PRIORITY = re.compile("(P[1-5])?")


class Responder(Section):
    type: str
    id: str = ""
    name: str = ""
    username: str = ""

    @model_validator(mode="after")
    def _check(self) -> Self:
        if not (self.id or self.name or self.username):
            raise ValueError("a responder needs id, name or username")
        if "{{" not in self.type and self.type.lower() not in _RESPONDER_TYPES:
            raise ValueError(f"the type must be one of {', '.join(_RESPONDER_TYPES)}")
        if self.type.lower() == "teams" and not self.name:
            raise ValueError("the type teams needs a list in `name`; use the type team with an id")
        return self


class OpsgenieConfig(HttpIntegration):
    global_prefix = "opsgenie_"
    required = address_keys = template_secrets = ("api_key",)

    api_key: SecretStr | None = None
    api_key_file: File | None = None
    api_url: SecretUrl | None = None
    message: str = named_template("opsgenie.default.message")
    description: str = named_template("opsgenie.default.description")
    source: str = named_template("opsgenie.default.source")
    details: dict[str, str] = Field(default_factory=dict)
    responders: tuple[Responder, ...] = ()
    tags: str = ""
    actions: str = ""
    note: str = ""
    priority: str = ""
    entity: str = ""
    update_alerts: bool = False

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if "{{" not in self.priority and not _PRIORITY.fullmatch(self.priority.strip().upper()):
            yield ("priority",), "this key has no effect unless it is P1 to P5"

    def send(self, message: Message) -> str:
        """Create or close the alert of a group. Opsgenie recognizes a repetition by its alias."""
        call = partial(self._call, message)
        source = without_empty(source=truncate(message.render(self.source), 100))
        if message.notification.status == "resolved":
            return call("POST", "close", source | without_empty(note=message.notification.ending))
        alert = self._describe(message)
        status = call("POST", "", alert | source)
        for key in ("message", "description") if self.update_alerts else ():
            call("PUT", key, {key: alert.get(key, "")})
        return status

    def send_report(self, message: Message, report: ReportText) -> str:
        """Create an informational alert without responders, and close it. Opsgenie has no other kind of message."""
        texts = {"message": truncate(report.title, 130), "description": report.render(HTML, 15_000)}
        self._call(message, "POST", "", {"alias": message.group_id, "priority": "P5", **texts})
        return self._call(message, "POST", "close", {"source": "Spanhouse"})

    def _call(self, message: Message, method: str, action: str, payload: object) -> str:
        url = f"{message.exchange.reveal(self.api_url).rstrip('/')}/v2/alerts"
        headers = {"Authorization": f"GenieKey {message.render_secret(self.api_key, self.api_key_file)}"}
        path = f"/{message.group_id}/{action}?identifierType=alias" if action else ""
        return request(message.exchange, url + path, self.http_config, payload, headers, method=method).status

    def _describe(self, message: Message) -> dict[str, object]:
        render = message.render
        priority = render(self.priority).strip().upper()
        if not _PRIORITY.fullmatch(priority):  # Opsgenie would reject the whole alert
            message.warn(f"the priority {priority!r} is not P1 to P5, using the default")
            priority = ""
        details = message.common_labels | {name: render(text) for name, text in self.details.items()}
        return without_empty(
            alias=message.group_id,
            message=truncate(render(self.message).strip() or message.subject, 130),
            description=message.shorten(render(self.description, message.body), 15_000),
            details=message.shorten_values(details, _MAX_DETAILS_LENGTH),
            responders=list(self._render_responders(message)),
            tags=_limit(_split(render(self.tags)), 20),
            actions=_limit(_split(render(self.actions)), 10),
            note=message.shorten(render(self.note), 25_000),
            priority=priority,
            entity=truncate(render(self.entity), 512),
        )

    def _render_responders(self, message: Message) -> Iterator[dict[str, object]]:
        for responder in self.responders:
            texts = {key: message.render(text).strip() for key, text in responder}
            kind = texts.pop("type").lower()
            if kind == "teams":
                yield from (without_empty(type="team", name=name) for name in _split(texts["name"]))
            elif kind and any(texts.values()):
                yield without_empty(type=kind, **texts)


def _split(text: str) -> list[str]:
    return [item.strip() for item in text.split(",") if item.strip()]


def _limit(items: list[str], count: int) -> list[str]:
    if len(items) > count:
        items = [*items[: count - 1], f"and {len(items) - count + 1} more"]
    return [truncate(item, 50) for item in items]

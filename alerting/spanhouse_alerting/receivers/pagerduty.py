"""Events for PagerDuty's Events API."""

import re
from collections.abc import Iterator
from typing import Any, Self

from pydantic import Field, SecretStr, model_validator
from spanhouse_runtime.config_file import Problem, Section

from spanhouse_alerting.delivery.exchange import truncate
from spanhouse_alerting.delivery.http import HttpError, request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import (
    PAGERDUTY_URL,
    HttpIntegration,
    named_template,
)
from spanhouse_alerting.receivers.json_templates import render_json
from spanhouse_alerting.receivers.report_text import ReportText
from spanhouse_alerting.records.alert import SEVERITY_ALIASES

_VERSION_1_URL = "https://events.pagerduty.com/generic/2010-04-15/create_event.json"
_EVENTS_PATH = re.compile(r"(/v2/enqueue|/generic/[^?]*)?/?(?=\?|$)")
# An event may have 512 KB. The remainder is for its other fields.
_MAX_DETAILS_BYTES = 400_000
_DEFAULT_DETAILS = {
    "firing": '{{ template "pagerduty.default.instances" .Alerts.Firing }}',
    "resolved": '{{ template "pagerduty.default.instances" .Alerts.Resolved }}',
    "num_firing": "{{ .Alerts.Firing | len }}",
    "num_resolved": "{{ .Alerts.Resolved | len }}",
}


class PagerDutyLink(Section):
    href: str = ""
    text: str = ""


class PagerDutyImage(Section):
    src: str = ""
    alt: str = ""
    href: str = ""


class PagerDutyConfig(HttpIntegration):
    """An event for PagerDuty. `routing_key` selects version 2 of the Events API, `service_key` version 1."""

    global_prefix = "pagerduty_"
    address_keys = template_secrets = ("routing_key", "service_key")

    routing_key: SecretStr | None = None
    routing_key_file: File | None = None
    service_key: SecretStr | None = None
    service_key_file: File | None = None
    url: SecretUrl = SecretStr(PAGERDUTY_URL)
    client: str = named_template("pagerduty.default.client")
    client_url: str = named_template("pagerduty.default.clientURL")
    description: str = named_template("pagerduty.default.description")
    severity: str = "error"
    source: str = ""
    class_: str = Field("", alias="class")
    component: str = ""
    group: str = ""
    details: dict[str, Any] = Field(default_factory=dict)
    links: tuple[PagerDutyLink, ...] = ()
    images: tuple[PagerDutyImage, ...] = ()

    @model_validator(mode="after")
    def _check_key(self) -> Self:
        if not (self.routing_key or self.routing_key_file or self.service_key or self.service_key_file):
            raise ValueError("routing_key or service_key is missing")
        return self

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if (self.routing_key or self.routing_key_file) and (self.service_key or self.service_key_file):
            yield ("routing_key",), "this key has no effect beside service_key"
        if "{{" not in self.severity and self.severity.lower() not in ("", *SEVERITY_ALIASES):
            yield ("severity",), "PagerDuty knows only critical, error, warning and info; using error"
        for index, image in enumerate(self.images):
            if not image.src.startswith(("https://", "{{")):
                yield ("images", index), "this image is left out, because PagerDuty needs an https:// URL"

    def send(self, message: Message) -> str:
        """Trigger or resolve the PagerDuty alert of a group. All its notifications have the same `dedup_key`."""
        exchange, render = message.exchange, message.render
        url = exchange.reveal(self.url)
        action = "trigger" if message.notification.status == "firing" else "resolve"
        summary = truncate(render(self.description).strip() or message.subject, 1024)
        client = render(self.client)
        event = without_empty(client=client, client_url=render(self.client_url))
        links, images = self._render_links(message), self._render_images(message)
        if self.service_key or self.service_key_file:
            event |= without_empty(
                service_key=message.render_secret(self.service_key, self.service_key_file),
                event_type=action,
                incident_key=message.group_id,
                description=summary,
                details=self._render_details(message),
                contexts=[
                    *({"type": "link", **link} for link in links),
                    *({"type": "image", **image} for image in images),
                ],
            )
            try:
                return request(
                    exchange, _VERSION_1_URL if url == PAGERDUTY_URL else url, self.http_config, event
                ).status
            except HttpError as error:
                # In version 1, this status means that the rate limit is reached.
                error.needs_correction &= error.status != 403
                raise
        event |= without_empty(
            routing_key=message.render_secret(self.routing_key, self.routing_key_file),
            event_action=action,
            dedup_key=message.group_id,
            payload=without_empty(
                summary=summary,
                source=truncate(render(self.source) or client or "Spanhouse", 255),
                # PagerDuty rejects an event with any other severity than its four.
                severity=SEVERITY_ALIASES.get(render(self.severity).strip().lower(), "error"),
                component=truncate(render(self.component), 1024),
                group=truncate(render(self.group), 1024),
                custom_details=self._render_details(message),
                **{"class": truncate(render(self.class_), 1024)},
            ),
            links=links,
            images=images,
        )
        return request(exchange, url, self.http_config, event).status

    def send_report(self, message: Message, report: ReportText) -> str:
        """Send a change event, which opens no incident and notifies nobody."""
        url = _EVENTS_PATH.sub("/v2/change/enqueue", message.exchange.reveal(self.url), count=1)
        service_key = message.render_secret(self.service_key, self.service_key_file)
        details = {"report": report.render(max_bytes=_MAX_DETAILS_BYTES // 3)}  # JSON can triple the size
        event = {
            "routing_key": service_key or message.render_secret(self.routing_key, self.routing_key_file),
            "payload": {"summary": report.title, "source": "Spanhouse", "custom_details": details},
            "links": [{"href": report.url, "text": "Full report"}],
        }
        return request(message.exchange, url, self.http_config, event).status

    def _render_links(self, message: Message) -> list[dict[str, object]]:
        links = (without_empty(href=message.render(link.href), text=message.render(link.text)) for link in self.links)
        return [link for link in links if "href" in link]

    def _render_images(self, message: Message) -> list[dict[str, object]]:
        """Return the images that PagerDuty accepts, which are those with HTTPS."""
        images = (without_empty(**{name: message.render(text) for name, text in image}) for image in self.images)
        return [image for image in images if str(image.get("src")).startswith("https://")]

    def _render_details(self, message: Message) -> dict[str, object]:
        templates = _DEFAULT_DETAILS | self.details
        details = {name: render_json(value, message, converts_scalars=False) for name, value in templates.items()}
        return message.shorten_values(details, _MAX_DETAILS_BYTES)

"""Events for PagerDuty's Events API."""

from __future__ import annotations

import hashlib
import json

from spanhouse_alerting.alert import SEVERITY_ALIASES
from spanhouse_alerting.delivery.exchange import DeliveryError, truncate
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.integrations import PAGERDUTY_URL, PagerDutyConfig
from spanhouse_alerting.tenant_scope import tenant_field

_VERSION_1_URL = "https://events.pagerduty.com/generic/2010-04-15/create_event.json"
# An event may have 512 KB. The remainder is for its other fields.
_MAX_DETAILS_BYTES = 400_000
_DEFAULT_DETAILS = {
    "firing": '{{ template "pagerduty.default.instances" .Alerts.Firing }}',
    "resolved": '{{ template "pagerduty.default.instances" .Alerts.Resolved }}',
    "num_firing": "{{ .Alerts.Firing | len }}",
    "num_resolved": "{{ .Alerts.Resolved | len }}",
}


def send_pagerduty(config: PagerDutyConfig, message: Message) -> str:
    """Trigger or resolve the PagerDuty alert of a group. All notifications of the group have the same `dedup_key`."""
    exchange, render = message.exchange, message.render
    url = exchange.reveal(config.url)
    action = "trigger" if message.notification.status == "firing" else "resolve"
    group = " ".join([*tenant_field(message.tenant).values(), message.notification.group_key])
    dedup_key = hashlib.sha256(group.encode(errors="replace")).hexdigest()
    summary = truncate(render(config.description).strip() or message.subject, 1024)
    client = render(config.client)
    event = without_empty(client=client, client_url=render(config.client_url))
    links, images = _render_links(config, message), _render_images(config, message)
    if config.service_key or config.service_key_file:
        event |= without_empty(
            service_key=render(exchange.reveal(config.service_key, config.service_key_file)),
            event_type=action,
            incident_key=dedup_key,
            description=summary,
            details=_render_details(config, message),
            contexts=[*({"type": "link", **link} for link in links), *({"type": "image", **image} for image in images)],
        )
        try:
            return request(exchange, _VERSION_1_URL if url == PAGERDUTY_URL else url, config.http_config, event)
        except DeliveryError as error:
            # In version 1, this status means that the rate limit is reached.
            error.needs_correction &= not str(error).startswith("403")
            raise
    event |= without_empty(
        routing_key=render(exchange.reveal(config.routing_key, config.routing_key_file)),
        event_action=action,
        dedup_key=dedup_key,
        payload=without_empty(
            summary=summary,
            source=truncate(render(config.source) or client or "Spanhouse", 255),
            # PagerDuty rejects an event with any other severity than its four.
            severity=SEVERITY_ALIASES.get(render(config.severity).strip().lower(), "error"),
            component=truncate(render(config.component), 1024),
            group=truncate(render(config.group), 1024),
            custom_details=_render_details(config, message),
            **{"class": truncate(render(config.class_), 1024)},
        ),
        links=links,
        images=images,
    )
    return request(exchange, url, config.http_config, event)


def _render_links(config: PagerDutyConfig, message: Message) -> list[dict[str, object]]:
    links = (without_empty(href=message.render(link.href), text=message.render(link.text)) for link in config.links)
    return [link for link in links if "href" in link]


def _render_images(config: PagerDutyConfig, message: Message) -> list[dict[str, object]]:
    """Return the images that PagerDuty accepts, which are those with HTTPS."""
    images = (without_empty(**{name: message.render(text) for name, text in image}) for image in config.images)
    return [image for image in images if str(image.get("src")).startswith("https://")]


def _render_details(config: PagerDutyConfig, message: Message) -> dict[str, str]:
    details = {name: message.render(text) for name, text in (_DEFAULT_DETAILS | config.details).items()}
    length = _MAX_DETAILS_BYTES
    while length > 1 and len(json.dumps(details)) > _MAX_DETAILS_BYTES:
        length //= 2
        details = {name: truncate(text, length) for name, text in details.items()}
    return details

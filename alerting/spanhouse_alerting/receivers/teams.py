"""Adaptive Cards for the workflows of Microsoft Teams."""

from spanhouse_alerting.delivery.exchange import truncate
from spanhouse_alerting.delivery.http import encode_json, request
from spanhouse_alerting.delivery.message import Message
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import HttpIntegration, named_template
from spanhouse_alerting.receivers.markup import break_links
from spanhouse_alerting.receivers.report_text import TEAMS, ReportText

# A message may have 28 KB, which Teams counts in UTF-16. A workflow accepts a larger one, and fails afterwards.
_MAX_TEXT_LENGTH, _MAX_TEXT_BYTES = 12_000, 24_000
_COLORS = {"firing": "Attention", "resolved": "Good", "ended": "Default"}


class TeamsConfig(HttpIntegration):
    required = address_keys = ("webhook_url",)

    webhook_url: SecretUrl | None = None
    webhook_url_file: File | None = None
    title: str = named_template("msteamsv2.default.title")
    text: str = named_template("msteamsv2.default.text")

    def send(self, message: Message) -> str:
        markup = message.escaped(break_links)
        title = truncate(markup.render(self.title, markup.subject), 500)
        text = message.shorten(markup.render(self.text, markup.body), _MAX_TEXT_LENGTH)
        while len(encode_json(text)) > _MAX_TEXT_BYTES:
            text = message.shorten(text, len(text) * 9 // 10)
        return self._post(message, title, text, _COLORS[message.notification.display_status])

    def send_report(self, message: Message, report: ReportText) -> str:
        # The escapes of JSON can triple the size.
        return self._post(message, report.title, report.render(TEAMS, _MAX_TEXT_BYTES // 3), "Default")

    def _post(self, message: Message, title: str, text: str, color: str) -> str:
        heading = {"text": title, "style": "heading", "weight": "Bolder", "size": "Medium", "color": color}
        card = {
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
            "type": "AdaptiveCard",
            "version": "1.2",
            "body": [{"type": "TextBlock", "wrap": True, **block} for block in (heading, {"text": text})],
            "msteams": {"width": "full"},
        }
        attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": None, "content": card}
        url = message.exchange.reveal(self.webhook_url, self.webhook_url_file)
        return request(message.exchange, url, self.http_config, {"type": "message", "attachments": [attachment]}).status

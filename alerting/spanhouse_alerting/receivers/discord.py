"""Messages to the webhooks of Discord."""

import re
from importlib.metadata import version
from urllib.parse import quote

from pydantic import PrivateAttr

from spanhouse_alerting.delivery.exchange import DeliveryError, truncate
from spanhouse_alerting.delivery.http import HttpError, parse_retry_after, request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import (
    HttpIntegration,
    named_template,
)
from spanhouse_alerting.receivers.markup import escape_markdown
from spanhouse_alerting.receivers.report_text import DISCORD, ReportText

_COLORS = {"firing": 0x992D22, "resolved": 0x2ECC71, "ended": 0x808080}
# Discord rejects a whole message because of its user name or avatar. Without them, it uses those of the webhook.
_RESERVED_NAMES = re.compile(r"clyde|discord|^(everyone|here)$", re.IGNORECASE)
_AVATAR_URL = re.compile(r"(?=.{,2048}$)https?://\S+")


class DiscordConfig(HttpIntegration):
    required = address_keys = ("webhook_url",)

    webhook_url: SecretUrl | None = None
    webhook_url_file: File | None = None
    title: str = named_template("discord.default.title")
    message: str = named_template("discord.default.message")
    content: str = named_template("discord.default.content")
    username: str = ""
    avatar_url: str = ""

    # Discord blocks clients that use a webhook again after it has answered 404.
    _deleted_urls: set[str] = PrivateAttr(default_factory=set)

    def send(self, message: Message) -> str:
        """Post one embed. Only `content` can notify anyone: Discord ignores mentions in embeds."""
        markup = message.escaped(escape_markdown)
        embed = without_empty(
            title=truncate(message.render(self.title, message.subject).strip() or message.subject, 256),
            description=message.shorten(markup.render(self.message, markup.body).strip(), 4096),
            color=_COLORS[message.notification.display_status],
        )
        username, avatar_url = message.render(self.username).strip(), message.render(self.avatar_url).strip()
        content = message.shorten(markup.render(self.content).strip(), 2000)
        payload = without_empty(
            content=content,
            username="" if _RESERVED_NAMES.search(username) else truncate(username, 80),
            avatar_url=avatar_url if _AVATAR_URL.fullmatch(avatar_url) else "",
            embeds=[embed],
            allowed_mentions={
                "parse": ["everyone"] if re.search("@(everyone|here)", content) else [],
                "users": sorted(set(re.findall(r"<@!?([0-9]+)>", content))),
                "roles": sorted(set(re.findall(r"<@&([0-9]+)>", content))),
            },
        )
        return self._post(message, payload)

    def send_report(self, message: Message, report: ReportText) -> str:
        return self._post(message, {"embeds": [{"title": report.title, "description": report.render(DISCORD, 4096)}]})

    def _post(self, message: Message, payload: object) -> str:
        url = message.exchange.reveal(self.webhook_url, self.webhook_url_file)
        if url in self._deleted_urls:
            raise DeliveryError("404 Not Found: waiting for another webhook_url", needs_correction=True)
        own_url = quote(message.external_url or "Spanhouse", safe=":/[]")
        headers = {"User-Agent": f"DiscordBot ({own_url}, {version('spanhouse')})"}
        try:
            return request(message.exchange, _with_confirmation(url), self.http_config, payload, headers).status
        except HttpError as error:
            if error.status == 404:
                self._deleted_urls.add(url)
            error.retry_after = parse_retry_after(str(error.json.get("retry_after"))) or error.retry_after
            raise


def _with_confirmation(url: str) -> str:
    """Add `wait`, without which Discord reports success even if it does not save the message."""
    return url if re.search("[?&]wait=", url) else f"{url}{'&' if '?' in url else '?'}wait=true"

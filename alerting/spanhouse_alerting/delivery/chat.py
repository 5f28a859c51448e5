"""Messages to Slack and Discord. Templates can mention people and disguise links, but labels and annotations cannot."""

from __future__ import annotations

import html
import json
import re

from spanhouse_alerting.delivery.exchange import DeliveryError, truncate
from spanhouse_alerting.delivery.http import request, request_with_body
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.integrations import DiscordConfig, SlackAction, SlackConfig

_SLACK_TEMPORARY_ERRORS = ("fatal_error", "internal_error", "ratelimited", "request_timeout", "service_unavailable")
_DISCORD_COLORS = {"firing": 0x992D22, "resolved": 0x2ECC71}
# Discord rejects a whole message because of its user name or avatar. Without them, it uses those of the webhook.
_DISCORD_RESERVED_NAMES = re.compile(r"clyde|discord|^(everyone|here)$", re.IGNORECASE)
_DISCORD_AVATAR_URL = re.compile(r"(?=.{,2048}$)https?://\S+")


def send_slack(config: SlackConfig, message: Message) -> str:
    # Slack interprets markup only in texts. Addresses and names need the original labels.
    markup = message.escaped(lambda text: _break_mentions(html.escape(text, quote=False)))
    image_url = message.render(config.image_url)
    attachment = without_empty(
        title=truncate(markup.render(config.title, markup.subject), 1024),
        title_link=message.render(config.title_link),
        pretext=truncate(markup.render(config.pretext), 3000),
        text=truncate(markup.render(config.text, markup.body), 8000),
        fallback=truncate(markup.render(config.fallback).strip() or markup.subject, 3000),
        footer=truncate(markup.render(config.footer), 300),
        callback_id=message.render(config.callback_id),
        image_url=image_url,
        thumb_url="" if image_url else message.render(config.thumb_url),  # Slack allows only one of them
        color=message.render(config.color),
        fields=[
            {
                "title": message.render(field.title),  # Slack escapes it
                "value": truncate(markup.render(field.value), 2000),
                "short": config.short_fields if field.short is None else field.short,
            }
            for field in config.fields
        ],
        actions=[_slack_action(action, message) for action in config.actions],
        mrkdwn_in=list(config.mrkdwn_in),
    )
    payload = without_empty(
        channel=message.render(config.channel),
        username=message.render(config.username),
        icon_emoji=message.render(config.icon_emoji),
        icon_url=message.render(config.icon_url),
        link_names=config.link_names or None,
        text=truncate(markup.render(config.message_text), 40_000),
        attachments=[attachment],
    )
    url = message.exchange.reveal(config.api_url, config.api_url_file)
    status, body = request_with_body(message.exchange, url, config.http_config, payload)
    # `chat.postMessage` reports errors with the status 200.
    if re.match(r'\s*\{\s*"ok"\s*:\s*false', body):
        error = json.loads(body).get("error")
        raise DeliveryError(f"{status}: {error}", is_permanent=error not in _SLACK_TEMPORARY_ERRORS)
    return status


def _slack_action(action: SlackAction, message: Message) -> dict[str, object]:
    texts = {name: message.render(text) for name, text in action if name != "confirm"}
    confirm = action.confirm and without_empty(**{name: message.render(text) for name, text in action.confirm})
    return without_empty(**texts, confirm=confirm)


def send_discord(config: DiscordConfig, message: Message) -> str:
    """Post one embed. Only `content` can notify anyone: Discord ignores mentions in embeds."""
    markup = message.escaped(lambda text: _break_mentions(text).replace("](", "]\u200b("))
    embed = without_empty(
        title=truncate(message.render(config.title, message.subject).strip() or message.subject, 256),
        description=truncate(markup.render(config.message, markup.body).strip(), 4096),
        color=_DISCORD_COLORS[message.notification.status],
    )
    username, avatar_url = message.render(config.username).strip(), message.render(config.avatar_url).strip()
    payload = without_empty(
        content=truncate(markup.render(config.content).strip(), 2000),
        username="" if _DISCORD_RESERVED_NAMES.search(username) else truncate(username, 80),
        avatar_url=avatar_url if _DISCORD_AVATAR_URL.fullmatch(avatar_url) else "",
        embeds=[embed],
        allowed_mentions={
            "parse": ["everyone"] if re.search("@(everyone|here)", config.content) else [],
            "users": sorted(set(re.findall(r"<@!?([0-9]+)>", config.content))),
            "roles": sorted(set(re.findall(r"<@&([0-9]+)>", config.content))),
        },
    )
    url = message.exchange.reveal(config.webhook_url, config.webhook_url_file)
    return request(message.exchange, _with_confirmation(url), config.http_config, payload)


def _with_confirmation(url: str) -> str:
    """Add `wait`, without which Discord reports success even if it does not save the message."""
    return url if re.search("[?&]wait=", url) else f"{url}{'&' if '?' in url else '?'}wait=true"


def _break_mentions(text: str) -> str:
    """Put a zero-width space after each `@` that could begin a mention. Email addresses stay as they are."""
    return re.sub(r"(?<![A-Za-z0-9])@|@(?=everyone|here)", "@\u200b", text)

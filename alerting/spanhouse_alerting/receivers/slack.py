"""Messages to Slack."""

import re
from collections.abc import Iterator
from typing import Self

from pydantic import SecretStr, model_validator
from spanhouse_runtime.config_file import Problem, Section

from spanhouse_alerting.delivery.exchange import DeliveryError, truncate
from spanhouse_alerting.delivery.http import Response, request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import (
    GlobalSettings,
    HttpIntegration,
    named_template,
)
from spanhouse_alerting.receivers.markup import escape_slack
from spanhouse_alerting.receivers.report_text import SLACK, ReportText
from spanhouse_alerting.records.notification import Thread

# `chat.postMessage` reports errors with the status 200. All others are about the token or the channel.
_TEMPORARY_ERROR = re.compile("fatal_error|internal_error|rate_?limited|request_timeout|service_unavailable")
_MESSAGE_ERROR = re.compile("attachment|blocks|invalid_(arg|json|payload)|no_text|too_long")
# Somebody has deleted the first message of a thread, or it can no longer be changed.
_LOST_MESSAGE = re.compile("(message|thread)_not_found|cant_update_message|edit_window_closed|cannot_reply_to_message")
_POST_METHOD = "chat.postMessage"


class SlackField(Section):
    title: str
    value: str
    short: bool | None = None


class SlackConfirmation(Section):
    text: str
    title: str = ""
    ok_text: str = ""
    dismiss_text: str = ""


class SlackAction(Section):
    type: str
    text: str
    url: str = ""
    style: str = ""
    name: str = ""
    value: str = ""
    confirm: SlackConfirmation | None = None


class SlackConfig(HttpIntegration):
    """A message to an incoming webhook of Slack, or to `chat.postMessage` with a token."""

    global_prefix = "slack_"
    required = ("api_url",)
    address_keys = ("api_url", "channel")

    send_resolved: bool = False
    api_url: SecretUrl | None = None
    api_url_file: File | None = None
    app_token: SecretStr | None = None
    app_token_file: File | None = None
    app_url: SecretUrl | None = None
    update_message: bool = False
    post_updates_to_thread: bool = False
    channel: str = ""
    username: str = named_template("slack.default.username")
    color: str = named_template("slack.default.color")
    title: str = named_template("slack.default.title")
    title_link: str = named_template("slack.default.titlelink")
    pretext: str = named_template("slack.default.pretext")
    text: str = named_template("slack.default.text")
    message_text: str = ""
    fallback: str = named_template("slack.default.fallback")
    footer: str = named_template("slack.default.footer")
    callback_id: str = named_template("slack.default.callbackid")
    icon_emoji: str = named_template("slack.default.iconemoji")
    icon_url: str = named_template("slack.default.iconurl")
    image_url: str = ""
    thumb_url: str = ""
    fields: tuple[SlackField, ...] = ()
    short_fields: bool = False
    actions: tuple[SlackAction, ...] = ()
    link_names: bool = False
    mrkdwn_in: tuple[str, ...] = ("fallback", "pretext", "text")

    @model_validator(mode="after")
    def _check_address(self) -> Self:
        if self._has_token and (self.api_url_file or self.api_url not in (None, self.app_url)):
            raise ValueError("set either api_url or app_token, not both")
        return self

    @property
    def _has_token(self) -> bool:
        return bool(self.app_token or self.app_token_file)

    def with_defaults(self, settings: GlobalSettings) -> Self:
        """Inherit the global token only if the entry has neither an address nor credentials."""
        if self.api_url or self.api_url_file or self.http_config.authorization:
            settings = settings.model_copy(update={"slack_app_token": None, "slack_app_token_file": None})
        has_token = self._has_token or settings.slack_app_token or settings.slack_app_token_file
        address = {"api_url": self.app_url or settings.slack_app_url} if has_token else {}
        return super(SlackConfig, self.model_copy(update=address)).with_defaults(settings)

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        is_webhook = self.api_url and not self._has_token and not self.api_url.get_secret_value().endswith(_POST_METHOD)
        for key in ("update_message", "post_updates_to_thread"):
            if is_webhook and getattr(self, key):
                yield (key,), "this key has no effect with an incoming webhook; use app_token"

    def send(self, message: Message) -> str:
        # Slack interprets markup only in text fields. Addresses and names need the original labels.
        markup = message.escaped(escape_slack)
        image_url = message.render(self.image_url)
        attachment = without_empty(
            title=truncate(markup.render(self.title, markup.subject), 1024),
            title_link=message.render(self.title_link),
            pretext=message.shorten(markup.render(self.pretext), 3000),
            text=message.shorten(markup.render(self.text, markup.body), 8000),
            fallback=truncate(markup.render(self.fallback).strip() or markup.subject, 3000),
            footer=truncate(markup.render(self.footer), 300),
            callback_id=message.render(self.callback_id),
            image_url=image_url,
            thumb_url="" if image_url else message.render(self.thumb_url),  # Slack allows only one of them
            color=message.render(self.color),
            fields=[
                {
                    "title": message.render(field.title),  # Slack escapes it
                    "value": message.shorten(markup.render(field.value), 2000),
                    "short": self.short_fields if field.short is None else field.short,
                }
                for field in self.fields
            ],
            actions=[_slack_action(action, message) for action in self.actions],
            mrkdwn_in=list(self.mrkdwn_in),
        )
        payload = without_empty(
            channel=message.render(self.channel),
            username=message.render(self.username),
            icon_emoji=message.render(self.icon_emoji),
            icon_url=message.render(self.icon_url),
            link_names=self.link_names or None,
            text=message.shorten(markup.render(self.message_text), 40_000),
            attachments=[attachment],
        )
        if not self.update_message and not self.post_updates_to_thread:
            return self._post(message, payload).status
        if message.exchange.thread:
            try:
                return self._continue_thread(message, payload, message.exchange.thread)
            except DeliveryError as error:
                if not _LOST_MESSAGE.search(str(error)):
                    raise
        return self._begin_thread(message, payload)

    def _begin_thread(self, message: Message, payload: dict[str, object]) -> str:
        response = self._post(message, payload)
        match response.json:
            case {"channel": str(channel), "ts": str(timestamp)}:  # an incoming webhook does not name its message
                message.exchange.new_thread = Thread(channel, timestamp)
        return response.status

    def _continue_thread(self, message: Message, payload: dict[str, object], thread: Thread) -> str:
        payload = {**payload, "channel": thread.channel}
        if self.update_message:
            response = self._post(message, {**payload, "ts": thread.message}, method="chat.update")
        if self.post_updates_to_thread:
            response = self._post(message, {**payload, "thread_ts": thread.message})
        return response.status

    def send_report(self, message: Message, report: ReportText) -> str:
        attachment = {"text": report.render(SLACK, 8000), "fallback": report.title, "mrkdwn_in": ["text"]}
        payload = without_empty(channel=message.render(self.channel), text=report.title, attachments=[attachment])
        return self._post(message, payload).status

    def _post(self, message: Message, payload: object, method: str = _POST_METHOD) -> Response:
        url = message.exchange.reveal(self.api_url, self.api_url_file).replace(_POST_METHOD, method)
        token = message.exchange.reveal(self.app_token, self.app_token_file)
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        response = request(message.exchange, url, self.http_config, payload, headers, reads_body=True)
        if response.json.get("ok") is False:
            error = str(response.json.get("error"))
            raise DeliveryError(
                f"{response.status}: {error}",
                is_permanent=bool(_MESSAGE_ERROR.search(error)),
                needs_correction=not _TEMPORARY_ERROR.search(error),
            )
        return response


def _slack_action(action: SlackAction, message: Message) -> dict[str, object]:
    texts = {name: message.render(text) for name, text in action if name != "confirm"}
    confirm = action.confirm and without_empty(**{name: message.render(text) for name, text in action.confirm})
    return without_empty(**texts, confirm=confirm)

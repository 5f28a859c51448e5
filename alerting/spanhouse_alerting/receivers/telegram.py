"""Messages of a Telegram bot."""

import html
import re
from collections.abc import Callable
from typing import Literal

from pydantic import Field, SecretStr

from spanhouse_alerting.delivery.exchange import DeliveryError, read_file, truncate
from spanhouse_alerting.delivery.http import HttpError, parse_retry_after, request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import HttpIntegration, named_template
from spanhouse_alerting.receivers.markup import break_links
from spanhouse_alerting.receivers.report_text import ReportText

_MAX_LENGTH = 4096  # without the markup
# The older Markdown has no escapes within code, links or bold text.
_ESCAPES: dict[str, Callable[[str], str]] = {
    "Markdown": break_links,
    "MarkdownV2": lambda text: re.sub(r"[][_*()~`>#+=|{}.!\\-]", r"\\\g<0>", text),
}
_LINK = re.compile(r"""<a\s+href=["']([^"'<>]*)["']\s*>([^<>]*)</a>""")
_TAG = re.compile(r"</?[a-zA-Z][^<>]*>")
# Telegram reports these with the status 400, like a wrong chat.
_MARKUP_ERROR = re.compile(r"entit|too.long|empty", re.IGNORECASE)


class TelegramConfig(HttpIntegration):
    global_prefix = "telegram_"
    required = ("bot_token", "chat_id")
    address_keys = ("chat_id", "message_thread_id")

    api_url: SecretUrl | None = None
    bot_token: SecretStr | None = None
    bot_token_file: File | None = None
    chat_id: str = Field("", pattern=r"^(-?[1-9][0-9]*|@\w+)$", coerce_numbers_to_str=True)
    chat_id_file: File | None = None
    message_thread_id: int = 0
    message: str = named_template("telegram.default.message")
    disable_notifications: bool = False
    parse_mode: Literal["HTML", "Markdown", "MarkdownV2", ""] = "HTML"

    def send(self, message: Message) -> str:
        """Send the message as plain text if its markup is invalid, or would become so by a cut."""
        formatted, plain = self._render(message)
        note = ""
        visible = html.unescape(_TAG.sub("", formatted)) if self.parse_mode == "HTML" else plain
        if self.parse_mode and visible.strip() and truncate(visible, _MAX_LENGTH) == visible:
            try:
                return self._post(message, formatted, self.parse_mode)
            except HttpError as error:
                if error.status != 400:
                    raise
                note = f"; sent as plain text after {error}"
        return self._post(message, message.shorten(plain.strip() or message.body, _MAX_LENGTH), "") + note

    def send_report(self, message: Message, report: ReportText) -> str:
        heading = f"{report.title}\n\n"
        return self._post(message, heading + report.render(max_bytes=_MAX_LENGTH - len(heading)), "")

    def _render(self, message: Message) -> tuple[str, str]:
        """Return the text for `parse_mode`, and as plain text."""
        if self.parse_mode == "HTML":
            formatted = message.render(self.message, html=True)
            return formatted, html.unescape(_TAG.sub("", _LINK.sub(r"\2 (\1)", formatted)))
        plain = message.render(self.message)
        if escape := _ESCAPES.get(self.parse_mode):
            return message.escaped(escape).render(self.message), plain
        return plain, plain

    def _post(self, message: Message, text: str, parse_mode: str) -> str:
        reveal = message.exchange.reveal
        url = f"{reveal(self.api_url).rstrip('/')}/bot{reveal(self.bot_token, self.bot_token_file)}/sendMessage"
        payload = without_empty(
            chat_id=read_file(self.chat_id_file) if self.chat_id_file else self.chat_id,
            message_thread_id=self.message_thread_id or None,
            text=text,
            parse_mode=parse_mode,
            disable_notification=self.disable_notifications or None,
            link_preview_options={"is_disabled": True},
        )
        try:
            response = request(message.exchange, url, self.http_config, payload, reads_body=True)
        except HttpError as error:
            if error.status == 400 and not _MARKUP_ERROR.search(str(error)):
                raise DeliveryError(str(error), needs_correction=True) from error
            seconds = error.json.get("parameters", {}).get("retry_after")
            error.retry_after = error.retry_after or parse_retry_after(str(seconds))
            raise
        if response.json.get("ok") is False:
            raise DeliveryError(f"{response.status}: {response.json.get('description')}", needs_correction=True)
        return response.status

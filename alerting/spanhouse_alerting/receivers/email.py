"""Emails."""

import html
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from email.header import Header
from email.mime.base import MIMEBase
from email.mime.multipart import MIMEMultipart
from email.mime.text import MIMEText
from email.policy import compat32
from email.utils import formataddr, formatdate, getaddresses
from functools import partial
from typing import Annotated, Literal

from pydantic import Field, field_validator
from spanhouse_runtime.config_file import Problem, Section

from spanhouse_alerting.delivery.exchange import DeliveryError, single_line, truncate
from spanhouse_alerting.delivery.message import Message, format_time
from spanhouse_alerting.delivery.smtp import send_mail
from spanhouse_alerting.files.connections import SmtpConfig
from spanhouse_alerting.files.integrations import (
    TimedIntegration,
    named_template,
)
from spanhouse_alerting.receivers.report_text import HTML, ReportText

# A line may have 998 characters, and a header without spaces cannot be folded.
_MAX_HEADER_LENGTH = 900
_DEFAULT_SUBJECT = '{{ template "email.default.subject" . }}'
# A character has up to three bytes in UTF-8, and Base64 with its line breaks adds more than a third.
_MAX_BYTES_PER_CHARACTER = 5


class Threading(Section):
    enabled: bool = False
    thread_by_date: Literal["daily", "none", ""] = "daily"


class EmailConfig(TimedIntegration, SmtpConfig):
    global_prefix = "smtp_"
    required = ("to", "from_", "smarthost")
    address_keys = ("to",)

    send_resolved: bool = False
    to: str = ""
    from_: str = Field("", alias="from")
    headers: dict[Annotated[str, Field(pattern=r"^[!-9;-~]+$")], str] = Field(default_factory=dict)
    html: str = named_template("email.default.html")
    text: str = ""
    threading: Threading = Threading()

    @field_validator("headers")
    @classmethod
    def _normalize_names(cls, headers: dict[str, str]) -> dict[str, str]:
        return {name.title(): value for name, value in headers.items()}

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if (self.auth_password or self.auth_password_file) and not self.auth_username:
            yield ("auth_password",), "this key has no effect without auth_username"
        for name in sorted(self.headers.keys() & {"Cc", "Bcc"}):
            yield ("headers", name), "only the addresses in `to` get the email, and they can see this header"
        for name in sorted(self.headers.keys() & {"Content-Type", "Mime-Version"}):
            yield ("headers", name), "this key has no effect: `html` and `text` decide the format"

    def send(self, message: Message) -> str:
        text = message.render(self.text, message.body)
        page = message.render(self.html, f"<pre>{html.escape(message.body)}</pre>", html=True)
        shorten = partial(message.shorten, text or message.body, is_incomplete=True)
        return self._send(message, text if text or page else message.body, page, shorten)

    def send_report(self, message: Message, report: ReportText) -> str:
        page = f"<h2>{html.escape(report.title)}</h2>\n{report.render(HTML)}"
        page = f'<div style="font-family: sans-serif; line-height: 1.6">{page}</div>'
        return self._send(message, report.render(), page, lambda length: report.render(max_bytes=length))

    def _send(self, message: Message, text: str, page: str, shorten: Callable[[int], str]) -> str:
        """Send an email. shorten: returns the text within a length, for a server with a lower size limit."""
        sender, recipients = message.render(self.from_), message.render(self.to)
        from_address, to_addresses = _parse_addresses("from", sender)[0], _parse_addresses("to", recipients)
        headers = self._render_headers(message, sender, recipients)
        content = _compose(headers, text, page)

        def fit(max_bytes: int) -> bytes:
            if not max_bytes or len(content) <= max_bytes:
                return content
            length = max(200, (max_bytes - len(_compose(headers, " "))) // _MAX_BYTES_PER_CHARACTER)
            return _compose(headers, shorten(length))

        return send_mail(message.exchange, self, from_address, to_addresses, fit)

    def _render_headers(self, message: Message, sender: str, recipients: str) -> dict[str, str]:
        headers = {
            "From": sender,
            "To": recipients,
            "Date": formatdate(message.notification.created_at / 1000, usegmt=True),
            "Message-Id": f"<{message.notification.id}@spanhouse>",
            "Auto-Submitted": "auto-generated",
        }
        if self.threading.enabled:
            day = "" if self.threading.thread_by_date == "none" else format_time(message.notification.created_at)[:10]
            headers["References"] = headers["In-Reply-To"] = f"<group-{message.group_id[:16]}-{day}@spanhouse>"
        for name, text in ({"Subject": _DEFAULT_SUBJECT} | self.headers).items():
            headers[name] = message.render(text, message.subject if name == "Subject" else headers.get(name, ""))
        if message.notification.report:
            headers["Subject"] = message.subject
        return headers


def _split_addresses(text: str) -> list[tuple[str, str]]:
    return [
        (name, _with_ascii_domain(address))
        for name, address in getaddresses([single_line(text).strip(", ")])
        if address
    ]


def _with_ascii_domain(address: str) -> str:
    mailbox, at, domain = address.rpartition("@")
    with suppress(UnicodeError):
        return mailbox + at + domain.encode("idna").decode()
    return address


def _parse_addresses(key: str, text: str) -> list[str]:
    addresses = [address for _, address in _split_addresses(text)]
    if not addresses or not all(re.fullmatch(r"[!-~]+", address) for address in addresses):
        raise DeliveryError(f"{key}: {text!r} is not a list of email addresses in ASCII", is_permanent=True)
    return addresses


def _compose(headers: dict[str, str], text: str, page: str = "") -> bytes:
    parts = [_text_part(body, subtype) for subtype, body in (("plain", text), ("html", page)) if body]
    email: MIMEBase = parts[0] if len(parts) == 1 else MIMEMultipart("alternative", _subparts=parts)
    for name, text in headers.items():
        if name not in email and text:
            email[name] = _encode_header(name, text)
    return email.as_bytes(policy=compat32.clone(linesep="\r\n"))


def _text_part(text: str, subtype: str) -> MIMEText:
    return MIMEText(text.encode(errors="replace").decode(), subtype, "utf-8")


def _encode_header(name: str, text: str) -> str:
    if name in ("From", "To", "Cc", "Reply-To"):
        return ", ".join(formataddr(pair) for pair in _split_addresses(text) if pair[1].isascii())
    line = truncate(single_line(text), _MAX_HEADER_LENGTH)
    # Mail programs would decode text that looks like an encoded word, and it could contain line breaks.
    return line if line.isascii() and "=?" not in line else Header(line, "utf-8", header_name=name).encode()

"""Emails over SMTP."""

from __future__ import annotations

import base64
import html
import re
import smtplib
import socket
from contextlib import closing, suppress
from email.header import Header
from email.mime.base import MIMEBase
from email.mime.multipart import MIMEMultipart
from email.mime.text import MIMEText
from email.policy import compat32
from email.utils import formataddr, formatdate, getaddresses

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, create_tls_context, single_line, truncate
from spanhouse_alerting.delivery.message import Message
from spanhouse_alerting.files.integrations import EmailConfig

_IMPLICIT_TLS_PORT = 465
# A line may have 998 characters, and a header without spaces cannot be folded.
_MAX_HEADER_LENGTH = 900
_DEFAULT_SUBJECT = '{{ template "email.default.subject" . }}'


class _Client(smtplib.SMTP):
    """A client that is connected through an exchange, with TLS as its configuration says."""

    def __init__(self, config: EmailConfig, exchange: Exchange) -> None:
        super().__init__(local_hostname=config.hello)
        self._config, self._exchange = config, exchange
        host, _, port = config.smarthost.rpartition(":")
        self._address = host.strip("[]"), int(port)
        # `starttls` verifies the certificate for this name.
        self._host = config.tls_config.server_name or self._address[0]
        is_forced = config.force_implicit_tls
        self._is_implicit_tls = int(port) == _IMPLICIT_TLS_PORT if is_forced is None else is_forced

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        if not self._is_implicit_tls:
            return self._exchange.connect(*self._address)
        context = create_tls_context(self._config.tls_config)
        return context.wrap_socket(self._exchange.connect(*self._address), server_hostname=self._host)

    def open(self) -> None:
        """Connect, start TLS and log in."""
        config = self._config
        code, greeting = self.connect(self._host, self._address[1])
        if code != 220:
            raise smtplib.SMTPConnectError(code, greeting)
        self.ehlo_or_helo_if_needed()
        if config.require_tls and not self._is_implicit_tls:
            if not self.has_extn("starttls"):
                raise DeliveryError("the server does not offer STARTTLS, but require_tls is true", is_permanent=True)
            self.starttls(context=create_tls_context(config.tls_config))
            self.ehlo_or_helo_if_needed()
        # Like Alertmanager, send without a login if the server offers none.
        if config.auth_username and self.has_extn("auth"):
            self._log_in()

    def _log_in(self) -> None:
        config = self._config
        password = self._exchange.reveal(config.auth_password or config.auth_secret, config.auth_password_file)
        if config.auth_secret or "PLAIN" not in self.esmtp_features["auth"].upper().split():
            self.login(config.auth_username, password)
            return
        # `login` supports neither an identity nor passwords beyond ASCII.
        credentials = base64.b64encode(f"{config.auth_identity}\0{config.auth_username}\0{password}".encode()).decode()
        self._exchange.conceal(credentials)
        code, reply = self.docmd("AUTH", f"PLAIN {credentials}")
        if code != 235:
            raise smtplib.SMTPAuthenticationError(code, reply)


def send_email(config: EmailConfig, message: Message) -> str:
    """Send an email. If only some recipients are refused, the error is permanent, so the others get no second copy."""
    sender, recipients = message.render(config.from_), message.render(config.to)
    from_address, to_addresses = _parse_addresses("from", sender)[0], _parse_addresses("to", recipients)
    content = _compose(config, message, sender, recipients)
    with closing(_Client(config, message.exchange)) as client:
        try:
            client.open()
            refused = client.sendmail(from_address, to_addresses, content)
        except smtplib.SMTPRecipientsRefused as error:
            is_permanent = all(code >= 500 for code, _ in error.recipients.values())
            raise DeliveryError(_describe_refused(error.recipients), is_permanent=is_permanent) from error
        except smtplib.SMTPResponseException as error:
            reply = _describe_reply(error.smtp_code, error.smtp_error)
            raise DeliveryError(reply, is_permanent=error.smtp_code >= 500) from error
        # The server has the email. Waiting for its answer to QUIT could only turn this into a timeout.
        with suppress(OSError):
            client.putcmd("QUIT")
    if refused:
        raise DeliveryError(f"{_describe_refused(refused)}; the other recipients were accepted", is_permanent=True)
    return "250 accepted"


def _describe_reply(code: int, text: bytes | str) -> str:
    return f"{code} {text.decode(errors='replace') if isinstance(text, bytes) else text}"


def _describe_refused(replies: dict[str, tuple[int, bytes]]) -> str:
    return "; ".join(f"{address}: {_describe_reply(*reply)}" for address, reply in replies.items())


def _split_addresses(text: str) -> list[tuple[str, str]]:
    return [(name, address) for name, address in getaddresses([single_line(text).strip(", ")]) if address]


def _parse_addresses(key: str, text: str) -> list[str]:
    addresses = [address for _, address in _split_addresses(text)]
    if not addresses or not all(re.fullmatch(r"[!-~]+", address) for address in addresses):
        raise DeliveryError(f"{key}: {text!r} is not a list of email addresses in ASCII", is_permanent=True)
    return addresses


def _compose(config: EmailConfig, message: Message, sender: str, recipients: str) -> bytes:
    bodies = {
        "plain": message.render(config.text, message.body),
        "html": message.render(config.html, f"<pre>{html.escape(message.body)}</pre>", html=True),
    }
    parts = [_text_part(body, subtype) for subtype, body in bodies.items() if body] or [_text_part(message.body)]
    email: MIMEBase = parts[0] if len(parts) == 1 else MIMEMultipart("alternative", _subparts=parts)
    headers = {
        "From": sender,
        "To": recipients,
        "Date": formatdate(message.notification.created_at / 1000, usegmt=True),
        "Message-Id": f"<{message.notification.id}@spanhouse>",
        "Auto-Submitted": "auto-generated",
    }
    for name, text in ({"Subject": _DEFAULT_SUBJECT} | config.headers).items():
        headers[name] = message.render(text, message.subject if name == "Subject" else headers.get(name, ""))
    for name, text in headers.items():
        if name not in email and text:
            email[name] = _encode_header(name, text)
    return email.as_bytes(policy=compat32.clone(linesep="\r\n"))


def _text_part(text: str, subtype: str = "plain") -> MIMEText:
    return MIMEText(text.encode(errors="replace").decode(), subtype, "utf-8")


def _encode_header(name: str, text: str) -> str:
    if name in ("From", "To", "Cc", "Reply-To"):
        return ", ".join(formataddr(pair) for pair in _split_addresses(text) if pair[1].isascii())
    line = truncate(single_line(text), _MAX_HEADER_LENGTH)
    # Mail programs would decode text that looks like an encoded word, and it could contain line breaks.
    return line if line.isascii() and "=?" not in line else Header(line, "utf-8", header_name=name).encode()

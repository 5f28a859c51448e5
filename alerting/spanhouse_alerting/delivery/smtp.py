"""SMTP sessions, with the time limits and the meaning of replies in RFC 5321."""

import base64
import hmac
import re
import smtplib
import socket
import ssl
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress

from spanhouse_runtime.loopback import is_loopback

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, create_tls_context
from spanhouse_alerting.files.connections import SmtpConfig

SESSION_SECONDS = 1800.0
_COMMAND_SECONDS, _MESSAGE_SECONDS = 300, 600
_IMPLICIT_TLS_PORT = 465
_LOGIN_REQUIRED, _TOO_MANY_RECIPIENTS = 530, 552
_WRONG_SENDER = re.compile(r"5.. (5\.7\.60|5\.2\.252) ")  # Exchange reports it only after the message


class _Client(smtplib.SMTP):
    """A client that is connected through an exchange, with TLS as its configuration says."""

    sock: socket.socket

    def __init__(self, config: SmtpConfig, exchange: Exchange) -> None:
        super().__init__(local_hostname=config.hello or "localhost")
        self._config, self._exchange = config, exchange
        host, _, port = config.smarthost.rpartition(":")
        self._address = host.strip("[]"), int(port)
        # `starttls` verifies the certificate for this name.
        self._host = config.tls_config.server_name or self._address[0]
        is_forced = config.force_implicit_tls
        self._is_implicit_tls = int(port) == _IMPLICIT_TLS_PORT if is_forced is None else is_forced

    def _get_socket(self, host: str, port: int, timeout: float) -> socket.socket:
        context = create_tls_context(self._config.tls_config) if self._is_implicit_tls else None
        connection = self._exchange.connect(*self._address)
        connection.settimeout(_COMMAND_SECONDS)
        return context.wrap_socket(connection, server_hostname=self._host) if context else connection

    def data(self, msg: object) -> tuple[int, bytes]:
        self.sock.settimeout(_MESSAGE_SECONDS)
        return super().data(msg)  # type: ignore[arg-type]

    def open(self) -> None:
        """Connect, start TLS and log in."""
        code, greeting = self.connect(self._host, self._address[1])
        if code != 220:
            raise smtplib.SMTPConnectError(code, greeting)
        self.ehlo_or_helo_if_needed()
        if not self._is_implicit_tls:
            self._start_tls()
        # Like Alertmanager, send without a login if the server offers none.
        if self._config.auth_username and self.has_extn("auth"):
            self._log_in()

    def _start_tls(self) -> None:
        config = self._config
        if self.has_extn("starttls") and (config.require_tls or config.auth_username):
            is_optional = not config.require_tls and is_loopback(self.sock.getpeername()[0])
            # A local relay rarely has a certificate for its loopback address, and could get the password without one.
            tls = config.tls_config.model_copy(update={"insecure_skip_verify": True} if is_optional else {})
            self.starttls(context=create_tls_context(tls))
            self.ehlo_or_helo_if_needed()
        elif config.require_tls:
            raise DeliveryError("the server does not offer STARTTLS, but require_tls is true", needs_correction=True)

    def _log_in(self) -> None:
        """Log in with UTF-8 and an identity, neither of which `login` supports."""
        config, reveal = self._config, self._exchange.reveal
        secret = reveal(config.auth_secret, config.auth_secret_file)
        password = reveal(config.auth_password, config.auth_password_file) or secret
        offered = self.esmtp_features["auth"].upper().replace("=", " ").split()
        is_private = isinstance(self.sock, ssl.SSLSocket) or is_loopback(self.sock.getpeername()[0])
        if "CRAM-MD5" in offered and (secret or not is_private or {"PLAIN", "LOGIN"}.isdisjoint(offered)):
            challenge = base64.b64decode(self._expect(334, "AUTH CRAM-MD5"))
            digest = hmac.digest((secret or password).encode(), challenge, "md5").hex()
            self._expect(235, self._encode(f"{config.auth_username} {digest}"))
        elif not is_private:
            problem = "the server does not offer STARTTLS, and the password is not sent without encryption"
            raise DeliveryError(problem, needs_correction=True)
        elif "PLAIN" in offered:
            credentials = self._encode(f"{config.auth_identity}\0{config.auth_username}\0{password}")
            self._expect(235, f"AUTH PLAIN {credentials}")
        elif "LOGIN" in offered:
            self._expect(334, "AUTH LOGIN")
            self._expect(334, self._encode(config.auth_username))
            self._expect(235, self._encode(password))
        else:
            problem = f"the server offers AUTH {' '.join(offered)}, but not PLAIN, LOGIN or CRAM-MD5"
            raise DeliveryError(problem, needs_correction=True)

    def _encode(self, credentials: str) -> str:
        encoded = base64.b64encode(credentials.encode()).decode()
        self._exchange.conceal(encoded)
        return encoded

    def _expect(self, expected_code: int, line: str) -> bytes:
        code, reply = self.docmd(line)
        if code != expected_code:
            raise smtplib.SMTPAuthenticationError(code, reply)
        return reply


def send_mail(
    exchange: Exchange, config: SmtpConfig, sender: str, recipients: Sequence[str], compose: Callable[[int], bytes]
) -> str:
    """Send an email to the recipients that have not accepted it in an earlier attempt. Raises DeliveryError.

    compose: returns the email for the size limit of the server, which is 0 if there is none.
    """
    remaining = [address for address in dict.fromkeys(recipients) if address not in exchange.accepted_recipients]
    with closing(_Client(config, exchange)) as client:
        try:
            client.open()
            size = client.esmtp_features.get("size", "")
            content = compose(int(size) if size.isdecimal() else 0)
            refused = client.sendmail(sender, remaining, content) if remaining else {}
            exchange.accepted_recipients += tuple(address for address in remaining if address not in refused)
        except smtplib.SMTPRecipientsRefused as error:
            refused = error.recipients
        except smtplib.SMTPResponseException as error:
            is_final = error.smtp_code >= 500
            reply = _describe_reply(error.smtp_code, error.smtp_error)
            # Earlier replies are about the settings, not about this message.
            is_permanent = is_final and isinstance(error, smtplib.SMTPDataError) and not _WRONG_SENDER.match(reply)
            raise DeliveryError(reply, is_permanent=is_permanent, needs_correction=is_final) from error
        # Waiting for the answer to QUIT could only turn a delivery into a timeout.
        with suppress(OSError):
            client.putcmd("QUIT")
    if refused:
        raise _refusal(refused, has_others=bool(exchange.accepted_recipients))
    return "250 accepted"


def _refusal(replies: Mapping[str, tuple[int, bytes]], *, has_others: bool) -> DeliveryError:
    """Return the error for refused recipients. The class 5.7 means that the server wants a login or does not relay."""
    reasons = [f"{address}: {_describe_reply(*reply)}" for address, reply in replies.items()]
    return DeliveryError(
        "; ".join([*reasons, "the other recipients were accepted"] if has_others else reasons),
        is_permanent=all(
            code >= 500 and code not in (_LOGIN_REQUIRED, _TOO_MANY_RECIPIENTS) and not text.startswith(b"5.7.")
            for code, text in replies.values()
        ),
        needs_correction=any(code >= 500 for code, _ in replies.values()),
    )


def _describe_reply(code: int, text: bytes | str) -> str:
    return f"{code} {text.decode(errors='replace') if isinstance(text, bytes) else text}"

import asyncio
import email
import email.policy
import socket
import threading
from contextlib import contextmanager, suppress

import pytest
from aiosmtpd.smtp import SMTP, AuthResult
from spanhouse_alerting.delivery import exchange

from tests.alerting.delivery.recipients import FAILING_TEMPLATE, alert, notification, send, trickling_server

# aiosmtpd sets this attribute of its own after each login.
pytestmark = pytest.mark.filterwarnings("ignore:Session.login_data is deprecated")


class Mailbox:
    """Accepts emails. A recipient whose name is a number is refused with this code."""

    def __init__(self):
        self.envelopes = []
        self.port = 0

    @property
    def emails(self):
        return [email.message_from_bytes(item.content, policy=email.policy.default) for item in self.envelopes]

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address[0].isdigit():
            return f"{address[:3]} refused"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        self.envelopes.append(envelope)
        return "250 OK"

    def send(self, message=None, **keys):
        entry = {"to": "a@x.test", "from": "Spanhouse <s@x.test>", "smarthost": f"127.0.0.1:{self.port}"}
        return send(message, email_configs=[entry | {"require_tls": "tls_config" in keys} | keys])


@contextmanager
def serve(mailbox=None, implicit_tls=None, **options):
    """Run aiosmtpd. Its own controller cannot listen on port 0, and limits the time for its start."""
    mailbox, connections = mailbox or Mailbox(), []
    loop = asyncio.new_event_loop()

    class Session(SMTP):
        def connection_made(self, transport):
            connections.append(transport.get_extra_info("socket"))
            super().connection_made(transport)

    def create_session():
        return Session(mailbox, hostname="mail.test", loop=loop, **options)

    async def stop():
        while len(asyncio.all_tasks()) > 1 or any(connection.fileno() >= 0 for connection in connections):
            for connection in connections:
                with suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
            await asyncio.sleep(0.005)
        listener.close()

    listener = loop.run_until_complete(loop.create_server(create_session, "127.0.0.1", 0, ssl=implicit_tls))
    mailbox.port = listener.sockets[0].getsockname()[1]
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    try:
        yield mailbox
    finally:
        asyncio.run_coroutine_threadsafe(stop(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


@pytest.fixture
def mailbox():
    with serve() as mailbox:
        yield mailbox


def test_email_has_headers_and_both_bodies(mailbox):
    message = notification(alert(annotations={"summary": "<b>größer</b>"}), title="ledger is down")
    attempt = mailbox.send(message, to="Zoë <a@x.test>, b@x.test,", text="{{ .Status }}", headers={"x-team": "shop"})
    assert attempt.is_delivered
    [envelope], [received] = mailbox.envelopes, mailbox.emails
    assert (envelope.mail_from, envelope.rcpt_tos) == ("s@x.test", ["a@x.test", "b@x.test"])
    assert (received["To"], received["X-Team"]) == ("Zoë <a@x.test>, b@x.test", "shop")
    assert received["Message-ID"] == "<n1@spanhouse>"
    assert "ledger is down" in received["Subject"]
    assert received.get_body("plain").get_content() == "firing"
    assert "&lt;b&gt;größer&lt;/b&gt;" in received.get_body("html").get_content()


@pytest.mark.parametrize(
    "summary", ["a\r\nBcc: c@x.test\n\nbody", "=?utf-8?q?a=0D=0ABcc:_c@x.test?=", "ü\u2028Bcc: c@x.test " * 30]
)
def test_annotation_cannot_add_headers(mailbox, summary):
    message = notification(alert(annotations={"summary": summary}))
    assert mailbox.send(message, headers={"subject": "{{ .CommonAnnotations.summary }}"}).is_delivered
    [received] = mailbox.emails
    assert received["Subject"] == " ".join(summary.split())
    assert "Bcc" not in received


def test_failing_templates_are_replaced_by_default_texts(mailbox):
    assert mailbox.send(html=FAILING_TEMPLATE, headers={"Subject": FAILING_TEMPLATE}).is_delivered
    [received] = mailbox.emails
    assert received["Subject"] == "[FIRING:1] ErrorsHigh"
    assert "ledger fails" in received.get_content()


@pytest.mark.parametrize(("password", "excluded"), [("hünter2", []), ("hunter2", ["PLAIN"])])
def test_login_follows_starttls(server_tls, trusted, password, excluded):
    def authenticate(server, session, envelope, mechanism, login):
        return AuthResult(success=login == (b"me", password.encode()), handled=False)

    options = {"require_starttls": True, "auth_required": True, "auth_exclude_mechanism": excluded}
    with serve(tls_context=server_tls, authenticator=authenticate, **options) as mailbox:
        assert mailbox.send(tls_config=trusted, auth_username="me", auth_password=password).is_delivered
        refused = mailbox.send(tls_config=trusted, auth_username="me", auth_password="wrong")
        assert (refused.response[:3], refused.is_permanent) == ("535", True)
        assert "mismatch" in mailbox.send(tls_config={**trusted, "server_name": "other.test"}).response
    assert len(mailbox.envelopes) == 1


def test_implicit_tls_is_supported(server_tls, trusted):
    with serve(implicit_tls=server_tls) as mailbox:
        assert mailbox.send(tls_config=trusted, force_implicit_tls=True).is_delivered
    assert len(mailbox.envelopes) == 1


def test_nothing_is_sent_without_required_tls(mailbox):
    attempt = mailbox.send(require_tls=True)
    assert (attempt.is_permanent, mailbox.envelopes) == (True, [])
    assert "does not offer STARTTLS" in attempt.response


@pytest.mark.parametrize(
    ("to", "is_permanent", "response", "copies"),
    [
        ("550@x.test", True, "550@x.test: 550 refused", 0),
        ("451@x.test", False, "451@x.test: 451 refused", 0),
        ("a@x.test, 550@x.test", True, "550@x.test: 550 refused; the other recipients were accepted", 1),
        ("{{ .CommonLabels.owner }}", True, "to: '' is not a list of email addresses in ASCII", 0),
    ],
)
def test_refused_recipient_is_named(mailbox, to, is_permanent, response, copies):
    attempt = mailbox.send(to=to)
    assert (attempt.is_delivered, attempt.is_permanent, attempt.response) == (False, is_permanent, response)
    assert len(mailbox.envelopes) == copies


def test_email_is_repeated_with_its_id_if_the_server_closes_after_the_data():
    class Closing(Mailbox):
        async def handle_DATA(self, server, session, envelope):
            if not self.envelopes:
                server.transport.abort()
            return await super().handle_DATA(server, session, envelope)

    with serve(Closing()) as mailbox:
        first, second = mailbox.send(), mailbox.send()
    assert (first.is_delivered, first.is_permanent, second.is_delivered) == (False, False, True)
    assert [received["Message-ID"] for received in mailbox.emails] == ["<n1@spanhouse>"] * 2


def test_accepted_email_is_delivered_although_quit_hangs():
    class Hanging(Mailbox):
        async def handle_QUIT(self, server, session, envelope):
            await asyncio.Event().wait()

    with serve(Hanging()) as mailbox:
        assert mailbox.send().is_delivered


def test_slow_server_is_given_up_at_the_time_limit(monkeypatch):
    class Slow(Mailbox):
        async def handle_DATA(self, server, session, envelope):
            await asyncio.Event().wait()

    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", 0.3)
    with serve(Slow()) as mailbox, trickling_server(b"220 ") as port:
        attempts = [mailbox.send(), mailbox.send(smarthost=f"127.0.0.1:{port}")]
    assert {(attempt.response, attempt.is_permanent) for attempt in attempts} == {("no response within 0.3 s", False)}

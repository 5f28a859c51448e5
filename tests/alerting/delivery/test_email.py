import asyncio
import hmac

import pytest
from aiosmtpd.smtp import AuthResult
from spanhouse_alerting.delivery import smtp

from tests.alerting.delivery.mail_server import Mailbox, serve
from tests.alerting.delivery.recipients import (
    FAILING_TEMPLATE,
    alert,
    attempt_delivery,
    destinations,
    notification,
    trickling_server,
)

# aiosmtpd sets this attribute of its own after each login.
pytestmark = pytest.mark.filterwarnings("ignore:Session.login_data is deprecated")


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


@pytest.mark.slow
@pytest.mark.parametrize(("password", "excluded"), [("hünter2", []), ("hünter2€", ["PLAIN"])])
def test_login_follows_starttls(server_tls, trusted, password, excluded):
    def authenticate(server, session, envelope, mechanism, login):
        return AuthResult(success=login == (b"me", password.encode()), handled=False)

    options = {"require_starttls": True, "auth_required": True, "auth_exclude_mechanism": excluded}
    with serve(tls_context=server_tls, authenticator=authenticate, **options) as mailbox:
        assert mailbox.send(tls_config=trusted, auth_username="me", auth_password=password).is_delivered
        refused = mailbox.send(tls_config=trusted, auth_username="me", auth_password="wrong")
        assert (refused.response[:3], refused.is_permanent, refused.needs_correction) == ("535", False, True)
        assert "mismatch" in mailbox.send(tls_config={**trusted, "server_name": "other.test"}).response
    assert len(mailbox.envelopes) == 1


def test_international_domain_is_encoded(mailbox):
    assert mailbox.send(to="a@bücher.test").is_delivered
    assert mailbox.envelopes[0].rcpt_tos == ["a@xn--bcher-kva.test"]


def test_implicit_tls_is_supported(server_tls, trusted):
    with serve(implicit_tls=server_tls) as mailbox:
        assert mailbox.send(tls_config=trusted, force_implicit_tls=True).is_delivered
    assert len(mailbox.envelopes) == 1


def test_nothing_is_sent_without_required_tls(mailbox):
    attempt = mailbox.send(require_tls=True)
    assert (attempt.needs_correction, mailbox.envelopes) == (True, [])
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


@pytest.mark.slow
def test_slow_server_is_given_up_at_the_time_limit():
    class Slow(Mailbox):
        async def handle_DATA(self, server, session, envelope):
            await asyncio.Event().wait()

    with serve(Slow()) as mailbox, trickling_server(b"220 ") as port:
        attempts = [mailbox.send(timeout="300ms"), mailbox.send(timeout="300ms", smarthost=f"127.0.0.1:{port}")]
    assert {(attempt.response, attempt.is_permanent) for attempt in attempts} == {("no response within 0.3 s", False)}


@pytest.mark.parametrize("offers_tls", [True, False])
def test_password_reaches_a_remote_server_only_with_encryption(monkeypatch, server_tls, trusted, offers_tls):
    monkeypatch.setattr(smtp, "is_loopback", lambda host: False)
    logins = []

    def authenticate(server, session, envelope, mechanism, login):
        logins.append(bool(session.ssl))
        return AuthResult(success=True)

    with serve(
        tls_context=server_tls if offers_tls else None, authenticator=authenticate, auth_require_tls=False
    ) as box:
        attempt = box.send(require_tls=False, tls_config=trusted, auth_username="me", auth_password="hunter2")
    assert (attempt.is_delivered, logins) == (offers_tls, [True] * offers_tls)
    assert offers_tls or "not sent without encryption" in attempt.response


def test_secret_from_a_file_answers_the_challenge_of_cram_md5(tmp_path):
    class Challenging(Mailbox):
        async def auth_CRAM__MD5(self, server, arguments):
            answer = await server.challenge_auth("<17@mail.test>")
            digest = hmac.digest("sécret".encode(), b"<17@mail.test>", "md5").hex()
            return AuthResult(success=answer == f"me {digest}".encode(), handled=False)

    (tmp_path / "secret").write_text("sécret\r\n", "utf-8-sig")
    with serve(Challenging(), auth_require_tls=False) as mailbox:
        assert mailbox.send(auth_username="me", auth_secret_file=str(tmp_path / "secret")).is_delivered
        assert mailbox.send(auth_username="me", auth_secret="wrong").response.startswith("535")


@pytest.mark.slow
@pytest.mark.parametrize("reply", ["450 greylisted", "552 too many recipients", "554 5.7.1 relay access denied"])
def test_retry_goes_only_to_the_recipients_that_were_put_off(reply):
    class Greylisting(Mailbox):
        async def handle_RCPT(self, server, session, envelope, address, options):
            if address == "b@x.test" and not self.envelopes:
                return reply
            return await super().handle_RCPT(server, session, envelope, address, options)

    with serve(Greylisting()) as mailbox:
        targets = destinations(email_configs=[mailbox.entry(to="a@x.test, b@x.test")])
        [waiting] = attempt_delivery(notification(), targets)
        [message] = attempt_delivery(waiting, targets)
    assert (waiting.outcome, message.outcome) == ("due", "delivered")
    assert [envelope.rcpt_tos for envelope in mailbox.envelopes] == [["a@x.test"], ["b@x.test"]]


@pytest.mark.slow
def test_email_is_shortened_only_to_the_size_limit_of_the_server(mailbox):
    message = notification(*(alert(f"Größe{number}") for number in range(400)))
    with serve(data_size_limit=10_000) as small:
        assert small.send(message).is_delivered
    assert small.emails[0].get_content().endswith("Alerts in this group: 400.)")
    assert mailbox.send(message).is_delivered
    assert mailbox.emails[0].get_content().count("<b>Größe") == 400


@pytest.mark.slow
@pytest.mark.parametrize(("by_date", "threads"), [("daily", 3), ("none", 2)])
def test_emails_of_a_group_form_a_thread(mailbox, by_date, threads):
    for fields in ({}, {"id": "n2"}, {"created_at": 0}, {"group_key": "other"}):
        mailbox.send(notification(**fields), threading={"enabled": True, "thread_by_date": by_date})
    assert len({(received["References"], received["In-Reply-To"]) for received in mailbox.emails}) == threads

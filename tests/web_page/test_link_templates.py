"""Links to other tools, and from a producer to its consumers."""

import time

import pytest
from playwright.sync_api import expect
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS

from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import CONSUMER, PRODUCER, key_values, request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import violations

pytestmark = pytest.mark.slow

SOURCE_URL = "https://git.example/{revision}/{file}#L{line}"
ORDER_URL = "https://admin.example/{service.name}?order={value}"
AUDIT_URL = "https://audit.example/{trace_id}/{span_id}"
STACK_TRACE = 'Traceback (most recent call last):\n  File "/app/shop.py", line 7, in pay\nKeyError: <b>'
EXCEPTION = {"exception.type": "KeyError", "exception.message": "<b>", "exception.stacktrace": STACK_TRACE}


def save_templates(session, tenant):
    templates = [
        {"name": "Source", "type": "frame", "url": SOURCE_URL, "source_root": "/app"},
        {"name": "Order", "type": "attribute", "url": ORDER_URL, "attribute": "order.id"},
        {"name": "Audit", "type": "attribute", "url": AUDIT_URL, "attribute": "order.id"},
        {"name": "Release", "type": "attribute", "url": "https://ci.example/{value}", "attribute": "service.version"},
    ]
    url = f"{session.url}/api/v1/link-templates"
    assert session.page.request.put(url, data={"templates": templates}, headers={"X-Scope-OrgID": tenant}).ok


def expect_link(page, name, url):
    expect(page.get_by_role("link", name=name, exact=True)).to_have_attribute("href", url)


def open_span(server, session, tenant, target):
    eventually(lambda: server.get_json("/api/v1/traces", tenant, **{"from": "now-1d"})["traces"])
    return session.open(f"/traces/{target.trace_id.hex()}?span={target.span_id.hex()}&tenant={tenant}")


def open_error(server, session, tenant):
    (group,) = eventually(lambda: server.get_json("/api/v1/errors", tenant)["groups"])
    return session.open(f"/errors/{group['id']}?tenant={tenant}")


def test_admin_adds_changes_and_deletes_a_link(server, browser):
    with browser.new_context(bypass_csp=True) as context:  # for axe
        page = BrowserSession(context.new_page(), server.url).open("/links?tenant=link-settings")
        page.get_by_role("button", name="New link").click()
        page.get_by_label("Name", exact=True).fill("Source")
        page.get_by_label("URL").fill("git.example/{file}")
        page.keyboard.press("Enter")
        expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("must begin with one of https://")
        assert violations(page) == []
        page.get_by_label("URL").fill(SOURCE_URL)
        page.keyboard.press("Enter")
        page.get_by_role("button", name="Edit Source").click()
        page.get_by_label("Only for the service").fill("shop")
        page.keyboard.press("Enter")

        expect(page.get_by_role("row").filter(has_text="shop")).to_contain_text(SOURCE_URL)
        page.get_by_role("button", name="Delete Source").click()
        page.get_by_role("dialog").get_by_role("button", name="Delete").click()
        expect(page.get_by_text("No links yet")).to_be_visible()


def test_span_links_to_its_code_at_the_running_revision(server, session):
    attributes = {
        "order.id": "a&b #1",
        "code.file.path": "/app/views.py",
        "code.line.number": 3,
        "spanhouse.profile.stacks": "retry_payment (shop.py:46) 462",
    }
    failed = span(start=time.time_ns() - MINUTE_NS, error=True, attributes=attributes)
    failed.events.add(name="exception", time_unix_nano=failed.end_time_unix_nano, attributes=key_values(EXCEPTION))
    server.export(request({"shop": [failed]}, version="1a2b"), "span-links")
    save_templates(session, "span-links")

    page = open_span(server, session, "span-links", failed)
    page.locator("summary", has_text="Resource").click()

    expect_link(page, "shop.py:46", "https://git.example/1a2b/shop.py#L46")
    expect_link(page, '"/app/shop.py", line 7', "https://git.example/1a2b/shop.py#L7")
    expect_link(page, "/app/views.py", "https://git.example/1a2b/views.py#L3")
    expect_link(page, "Order", "https://admin.example/shop?order=a%26b%20%231")
    expect_link(page, "Audit", f"https://audit.example/{failed.trace_id.hex()}/{failed.span_id.hex()}")
    expect_link(page, "Release", "https://ci.example/1a2b")
    assert page.locator(".exception pre").text_content() == STACK_TRACE
    page = open_error(server, session, "span-links")
    expect_link(page, '"/app/shop.py", line 7', "https://git.example/1a2b/shop.py#L7")


def test_log_record_links_to_its_code_and_attributes(server, session):
    failure = record("cannot pay", at=time.time_ns() - MINUTE_NS, severity=17, attributes={"order.id": 5, **EXCEPTION})
    failure.trace_id, failure.span_id = b"a" * 16, b"b" * 8
    server.export(logs_request({"shop": [failure]}, resource={"vcs.ref.head.revision": "3c4d"}), "log-links")
    save_templates(session, "log-links")

    page = open_error(server, session, "log-links")
    expect_link(page, '"/app/shop.py", line 7', "https://git.example/3c4d/shop.py#L7")
    session.open("/logs?tenant=log-links").get_by_text("cannot pay").click()
    expect_link(page, '"/app/shop.py", line 7', "https://git.example/3c4d/shop.py#L7")
    expect_link(page, "Order", "https://admin.example/shop?order=5")
    expect_link(page, "Audit", f"https://audit.example/{failure.trace_id.hex()}/{failure.span_id.hex()}")


def test_producer_leads_to_a_late_consumer(server, session):
    producer = span("send", kind=PRODUCER, start=time.time_ns() - 3 * HOUR_NS)
    consumer = span("process", kind=CONSUMER, start=time.time_ns() - HOUR_NS)
    consumer.links.add(trace_id=producer.trace_id, span_id=producer.span_id)
    server.export(request({"shop": [producer], "mail": [consumer]}), "consumers")

    panel = open_span(server, session, "consumers", producer).get_by_label("Selected span")
    panel.get_by_role("link", name="mail: process").click()
    expect(panel).to_contain_text(consumer.span_id.hex())

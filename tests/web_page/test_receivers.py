"""The page Receivers. Each test has its own tenant."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, expect
from spanhouse_alerting.receivers.stored_receiver import TYPES

from tests.alerting.delivery.recipients import HttpRecipient, http_recipient
from tests.support.command import RunningServer
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import violations

pytestmark = pytest.mark.slow

SECRET = "h00k-s3cret"


@pytest.fixture
def recipient() -> Iterator[HttpRecipient]:
    with http_recipient() as recipient:
        yield recipient


def test_receiver_is_tested_created_changed_and_deleted(session: BrowserSession, recipient: HttpRecipient) -> None:
    page = session.open("/receivers?tenant=notified")
    expect(page.get_by_role("heading", name="Alerts are not sent to anyone")).to_be_visible()
    page.get_by_role("button", name="New receiver").click()
    form = page.get_by_role("dialog")
    form.get_by_label("URL").fill(f"{recipient.url}/{SECRET}")
    form.get_by_label("Bearer token").fill(SECRET)
    for status, text in ((404, "The test failed: 404"), (200, "The test was delivered")):
        recipient.respond = lambda request, status=status: (status, "")
        form.get_by_role("button", name="Send test").click()
        expect(form.get_by_role("status")).to_contain_text(text)
    form.get_by_role("button", name="Save").click()
    row = page.get_by_role("list", name="Receivers").get_by_role("listitem").filter(has_text="webhook")
    expect(row).to_contain_text("All alerts from warning up")
    expect(page.get_by_text("Secrets are stored as plain text")).to_contain_text("secrets_key_file")

    def choose(action: str) -> None:
        row.get_by_role("button", name="Actions for webhook").click()
        page.get_by_role("button", name=action).click()

    choose("Edit")
    expect(form.get_by_label("URL")).to_have_value("")
    form.get_by_label("URL").fill(f"{recipient.url}/other")
    form.get_by_role("button", name="Save").click()
    expect(form.get_by_role("alert")).to_have_text(
        "Bearer token: enter this secret again or remove it, because URL has changed"
    )
    form.get_by_role("button", name="Remove Bearer token").click()
    form.get_by_role("button", name="Save").click()
    row.get_by_role("button", name="Send test to webhook").click()
    expect(page.get_by_text("The test was delivered to webhook.")).to_be_visible()
    requests = [(request.path, request.headers["Authorization"]) for request in recipient.requests]
    assert requests == [(f"/{SECRET}", f"Bearer {SECRET}")] * 2 + [("/other", None)]

    choose("Delete")
    form.get_by_role("button", name="Delete").click()
    expect(page.get_by_role("heading", name="Alerts are not sent to anyone")).to_be_visible()


def test_form_has_all_types_with_their_keys(server: RunningServer, browser: Browser) -> None:
    with browser.new_context(reduced_motion="reduce", bypass_csp=True) as context:
        page = context.new_page()
        page.route("**/receivers/*/test", lambda route: route.fulfill(json={"delivered": True, "response": "200 OK"}))
        page.goto(f"{server.url}/receivers?new=1&tenant=types")
        form, keys = page.get_by_role("dialog"), {}
        form.wait_for()
        for button in form.get_by_role("group", name="Type").get_by_role("button").all():
            button.click()
            expect(button).to_have_attribute("aria-pressed", "true")
            for field in form.locator(".setting input").all():
                field.fill("x")
            for checkbox in form.get_by_role("checkbox").all():
                checkbox.uncheck()
            with page.expect_request("**/receivers/*/test") as request:
                form.get_by_role("button", name="Send test").click()
            expect(form.get_by_role("status")).to_contain_text("delivered")
            keys[request.value.post_data_json["type"]] = set(request.value.post_data_json["settings"])

        assert keys == {name: set(type_keys.all) for name, type_keys in TYPES.items()}
        assert violations(page) == []

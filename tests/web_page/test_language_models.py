"""Conversations, map and dashboard, with OpenTelemetry's instrumentation of OpenAI's client and a mock model."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import CLIENT, request, span
from tests.web_page.page_checks import violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

LONG = "".join(f"Line {number:04} of a long document about basic arithmetic and maps.\n" for number in range(1000))
MARKUP = '# Größe\n\n  **bold** ![a](/a.png) <img src="/b.png"> <script>document.body.remove()</script> &amp;'
TOOL_CALL = {"id": "call_1", "type": "function", "function": {"name": "weather", "arguments": '{"days": 3}'}}
BEYOND_THE_LIMIT = {"role": "user", "content": LONG * 40}
MESSAGES = [
    {"role": "system", "content": "Be brief."},
    {"role": "user", "content": LONG},
    {"role": "assistant", "tool_calls": [TOOL_CALL]},
    {"role": "tool", "tool_call_id": "call_1", "content": "Rain"},
]
CHOICE = {"index": 0, "finish_reason": "length", "message": {"role": "assistant", "content": MARKUP}}
ANSWER = {"id": "1", "model": "small-1", "choices": [CHOICE], "usage": {"prompt_tokens": 100, "completion_tokens": 20}}
PROGRAM = """
import json, sys, openai
client = openai.OpenAI(base_url=sys.argv[1], api_key="none")
client.chat.completions.create(model="small", messages=json.load(sys.stdin))
"""
MODES = ("span_only", "event_only")


def run_client(server, model_url, mode, directory):
    (directory / "app.py").write_text(PROGRAM)
    environment = {
        "HOME": str(directory),
        "OTEL_SERVICE_NAME": mode,
        "OTEL_EXPORTER_OTLP_ENDPOINT": server.http_url,
        "SPANHOUSE_OTEL_EXIT_TIMEOUT": "60s",
        "OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT": mode,
    }
    command = [
        sys.executable,
        Path(sys.executable).with_name("spanhouse-run"),
        "--logs",
        sys.executable,
        "app.py",
        model_url,
    ]
    subprocess.run(command, input=json.dumps(MESSAGES), text=True, env=environment, cwd=directory, check=True)


def send_previous_conventions(server):
    usage = {"gen_ai.request.model": "small-1", "gen_ai.usage.prompt_tokens": 100, "gen_ai.usage.completion_tokens": 20}
    agent = span("invoke_agent", attributes={**usage, "gen_ai.operation.name": "invoke_agent"})
    chat = span("chat small", kind=CLIENT, parent=agent, attributes={**usage, "gen_ai.system": "openai"})
    records = [record(body, span=chat, event_name=f"gen_ai.{body['role']}.message") for body in MESSAGES]
    records.append(record(CHOICE, span=chat, attributes={"event.name": "gen_ai.choice"}))
    too_long = span("chat small", attributes={"gen_ai.prompt": json.dumps([MESSAGES[1], BEYOND_THE_LIMIT])})
    server.export(request({"previous": [agent, chat]}))
    body = request({"too_long": [too_long]}).SerializeToString()
    status, answer = server.post("/v1/traces", body, {"content-type": "application/x-protobuf"})
    assert (status, b"stored in part" in answer) == (200, True)
    server.export(logs_request({"previous": records}))


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("models")
    with (
        running_server("up", directory / "data", "--no-local-agent", *NO_SELF_TELEMETRY) as server,
        http_recipient() as model,
    ):
        model.respond = lambda _: (200, json.dumps(ANSWER), ("Content-Type", "application/json"))
        for mode in MODES:
            run_client(server, model.url, mode, directory)
        send_previous_conventions(server)
        eventually(lambda: len(server.get_json("/api/v1/traces", operation="chat small")["traces"]) == 4)
        eventually(lambda: server.get_json("/api/v1/logs", service="previous")["logs"])
        yield server


def open_conversation(server, session, service, operation="chat small"):
    (trace,) = server.get_json("/api/v1/traces", service=service, operation=operation, matching_span="true")["traces"]
    return session.open(f"/traces/{trace['trace_id']}?span={trace['matching_span']}").locator(".conversation")


@pytest.mark.parametrize("sender", [*MODES, "previous"])
def test_conversation_of_60_kb_with_markup_is_complete_and_text(server, session, sender):
    conversation = open_conversation(server, session, sender)

    expect(conversation.locator("strong")).to_have_text(["system", "user", "assistant", "tool", "assistant"])
    system, user, arguments, result, answer = conversation.locator("li p").all_inner_texts()
    assert (system, user, json.loads(arguments), result, answer) == ("Be brief.", LONG, {"days": 3}, "Rain", MARKUP)
    assert len(user) > 60_000
    expect(conversation.locator("li .quiet")).to_have_text(["Tool call weather (call_1)", "Tool result (call_1)"])
    expect(conversation.locator("dd")).to_have_text(["small-1", "openai", "100", "20", "length"])
    expect(conversation.locator("li p *, .notice")).to_have_count(0)


def test_conversation_beyond_the_limit_shows_its_beginning_and_a_warning(server, session):
    conversation = open_conversation(server, session, "too_long")
    expect(conversation).to_contain_text("Messages are incomplete")
    first, second = conversation.locator("li p").all_inner_texts()
    assert (first, second[:1000]) == (LONG, LONG[:1000])
    assert violations(session.page) == []


def test_span_without_messages_says_how_to_record_them(server, session):
    expect(open_conversation(server, session, "previous", "invoke_agent")).to_contain_text("CAPTURE_MESSAGE_CONTENT")


def test_dashboard_counts_both_conventions_but_no_agents(session):
    page = session.open("/dashboards/language-models")
    for title, total in {"Input tokens": "300", "Output tokens": "60"}.items():
        expect(page.get_by_role("region", name=title, exact=True).locator("strong")).to_have_text(total)


def test_editor_creates_a_sum(session):
    created = session.page.request.post(f"{session.url}/api/v1/dashboards", data={"name": "Sums"}).json()
    page = session.open(f"/dashboards/{created['id']}")
    page.get_by_role("button", name="Add panel").first.click()
    page.get_by_role("combobox", name="Data").select_option("Sum of an attribute")
    page.get_by_role("combobox", name="Attribute", exact=True).fill("gen_ai.usage.output_tokens")
    page.get_by_role("button", name="Number", exact=True).click()
    expect(page.locator(".gauges strong")).to_have_text("40")


def test_models_are_on_the_map(server):
    def calls():
        edges = server.get_json("/api/v1/service-map")["edges"]
        return {(edge["client"], edge["server"], edge["calls"]) for edge in edges if edge["client"] != "inference"}

    eventually(lambda: calls() == {("previous", "model:small-1", 1), *((mode, "model:small", 1) for mode in MODES)})


def test_call_of_openinference_without_a_status_shows_its_model_and_why_it_failed(server, session):
    attributes = {"llm.model_name": "large", "llm.provider": "azure", "error.type": "timeout"}
    attributes |= {"llm.input_messages.0.message.role": "user", "llm.input_messages.0.message.content": "Hi"}
    server.export(request({"inference": [span("ChatCompletion", attributes=attributes)]}))
    eventually(lambda: server.get_json("/api/v1/traces", service="inference")["traces"])

    conversation = open_conversation(server, session, "inference", "ChatCompletion")

    expect(conversation.locator("dd")).to_have_text(["large", "azure"])
    expect(conversation.locator("li p")).to_have_text(["Hi"])
    expect(session.page.locator(".row.failed")).to_have_count(1)
    expect(session.page.locator(".facts")).to_contain_text("error: the status is unset, but error.type is timeout")

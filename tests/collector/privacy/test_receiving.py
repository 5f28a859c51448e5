"""Rules in a running collector."""

import pytest
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.rewriting import Rewriter

from tests.support.spans import request, span

pytestmark = pytest.mark.anyio


@pytest.fixture
def policy(tmp_path):
    (tmp_path / "privacy.yaml").write_text("- drop_spans: health\n- mask: secret\n")
    return PrivacyPolicy(tmp_path / "privacy.yaml", is_strict=True)


def create_body(service, *names):
    attributes = {"secret": "marker", "user.id": "marker"}
    spans = [span(name, attributes=attributes) for name in names]
    return request({service: spans}).SerializeToString()


async def test_dropped_spans_are_acknowledged_and_repeated_requests_recognized(start, policy):
    async with start(privacy=policy) as running:
        body = create_body("dropping", "health", "order")
        responses = [await running.post(body), await running.post(create_body("dropping", "health"))]
        assert [(response.status_code, response.content) for response in responses] == [(200, b"")] * 2
        assert await running.export(body) == b""
        await running.wait_for_spans(1)
        await running.wait_for_empty_log()
        assert running.status["requests"] == {"accepted": 1, "duplicate": 1}
        assert (running.status["spans"]["accepted"], running.status["quarantined"]) == ({"default": 1}, 0)
        stored = str(running.store.rows("SELECT * FROM spans_v2 WHERE service = 'dropping'"))
        assert ("***" in stored, "marker" in stored) == (True, False)


@pytest.mark.slow
async def test_errors_do_not_quote_the_request(start, policy, monkeypatch, caplog):
    async with start(privacy=policy) as running:
        invalid_text = create_body("shop", "order").replace(b"marker", b"mark\xffr")
        bad_line = await running.post(b"a", path="/v1/logs?observed_time=marker", content_type="text/plain")
        assert "hidden by privacy rules" in running.status["last_refusal"]["message"]
        no_streams = await running.post(b"{}", path="/loki/api/v1/push", content_type="application/json")
        assert 'expected {"streams": [{"stream": {"job": "web"}' in no_streams.text
        repaired = await running.post(invalid_text)
        assert (bad_line.status_code, b"marker" in bad_line.content) == (400, False)
        assert repaired.content.endswith(b"values changed or left out: 2, the first is [hidden by privacy rules]")
        monkeypatch.setattr(Rewriter, "rewrite", lambda self, signal, body: int(body[-60:]))
        assert (await running.post(create_body("shop", "order"))).status_code == 503
        assert "ValueError" in caplog.text
        assert "marker" not in caplog.text

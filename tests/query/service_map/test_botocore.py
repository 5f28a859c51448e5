"""The service map of programs that use SQS through botocore and its instrumentation, with a local mock of SQS."""

import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import botocore.session
import pytest
from botocore.config import Config
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.instrumentation.botocore import BotocoreInstrumentor
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

pytestmark = pytest.mark.slow


class Sqs(BaseHTTPRequestHandler):
    """Keeps the messages of one queue. Other operations succeed without an effect."""

    def do_POST(self):
        arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        operation, messages, response = self.headers["X-Amz-Target"].partition(".")[2], self.server.messages, {}
        if operation == "SendMessage":
            messages.append({"MessageId": f"message-{len(messages)}", "Body": arguments["MessageBody"]})
            response = {"MessageId": messages[-1]["MessageId"]}
        elif operation == "ReceiveMessage" and messages:
            response = {"Messages": [{**messages.pop(), "ReceiptHandle": "handle"}]}
        body = json.dumps(response).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def traced_client(service_name, url, exporter):
    provider = TracerProvider(resource=Resource({"service.name": service_name}))
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    BotocoreInstrumentor().instrument(tracer_provider=provider)
    try:
        yield botocore.session.get_session().create_client(
            "sqs",
            region_name="eu-west-1",
            endpoint_url=url,
            aws_access_key_id="test",
            aws_secret_access_key="test",
            config=Config(proxies={}, defaults_mode="legacy"),
        )
    finally:
        BotocoreInstrumentor().uninstrument()


@pytest.fixture(scope="module")
def spans():
    exporter = InMemorySpanExporter()
    with pytest.MonkeyPatch.context() as patch, HTTPServer(("127.0.0.1", 0), Sqs) as server:
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        server.messages = []
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        queue = {"QueueUrl": f"{url}/000000000000/invoices"}
        with traced_client("billing", url, exporter) as sqs:
            for body in ("first", "second"):
                sqs.send_message(**queue, MessageBody=body)
        with traced_client("monitor", url, exporter) as sqs:
            sqs.get_queue_attributes(**queue, AttributeNames=["ApproximateNumberOfMessages"])
            sqs.list_queue_tags(**queue)
            sqs.purge_queue(**queue)
        with traced_client("mailer", url, exporter) as sqs:
            for _ in range(5):
                for _ in sqs.receive_message(**queue).get("Messages", []):
                    entries = [{"Id": "1", "ReceiptHandle": "handle", "VisibilityTimeout": 60}]
                    sqs.change_message_visibility_batch(**queue, Entries=entries)
                    sqs.delete_message(**queue, ReceiptHandle="handle")
        server.shutdown()
    return exporter.get_finished_spans()


def test_only_messages_are_calls(service, tenant, spans):
    service.feed([encode_spans(spans)], tenant=tenant)

    edges = service.get("/api/v1/service-map", tenant=tenant)["edges"]

    assert len(spans) == 14
    assert {(edge["client"], edge["server"]): edge["calls"] for edge in edges} == {
        ("billing", "invoices"): 2,
        ("invoices", "mailer"): 2,
    }

"""With the default options, a credential in any field of any format is in no file, table, backup or answer."""

import json
import random
import signal
import time
from base64 import b64encode
from string import ascii_letters, digits
from zipfile import ZipFile

import grpc
import pytest
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.collector.trace.v1.trace_service_pb2_grpc import TraceServiceStub
from spanhouse_collector.signals import LOGS, METRICS, TRACES

from benchmarks.workloads import remote_write
from tests.collector.privacy.credential_texts import WITH_CREDENTIAL
from tests.collector.privacy.otlp_values import encode, encode_attributes
from tests.support import loki_push
from tests.support.command import run_command, running_server
from tests.support.effort import examples
from tests.support.polling import eventually
from tests.system.api import is_log_empty
from tests.system.test_privacy import JSON, read_files, read_tables

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

MARKER = "zq7Xk4Wm9Rb2Tc5"  # each credential begins with it
# Lists, maps and bytes are stored in base64, in which a text has three forms.
FORMS = [MARKER.encode(), *(b64encode(MARKER[start : start + 12].encode()) for start in range(3))]
NAMES = ["http.request.header.authorization", "http.request.header.cookie", "db.password", "apiKey", "token"]
METRIC_TYPES = ["gauge", "sum", "histogram", "exponential_histogram", "summary"]
PROTOBUF = {"content-type": "application/x-protobuf"}


class Sender:
    """Sends requests whose texts all have a credential, and keeps the responses."""

    def __init__(self, server, seed):
        self.server = server
        self.random = random.Random(seed)
        self.now = time.time_ns()
        self.trace_id = self.random.randbytes(16)
        self.metric_type = METRIC_TYPES[seed % len(METRIC_TYPES)]
        self.responses = []

    def secret(self):
        return MARKER + "".join(self.random.choices(ascii_letters + digits, k=8))

    def text(self):
        return self.random.choice(WITH_CREDENTIAL).replace("§", self.secret())

    def labels(self):
        return {"note": self.text(), self.random.choice(NAMES): self.secret()}

    def attributes(self):
        nested = {"list": [self.text()], "map": self.labels(), "bytes": self.text().encode()}
        return self.labels() | nested | {self.text(): 1}

    def line(self):
        return self.random.choice([self.text(), json.dumps({"msg": self.text()} | self.labels())])

    def fill(self, message):
        """Set each text of a message of OTLP, and what makes it valid."""
        for field in message.DESCRIPTOR.fields:
            value, type_name = getattr(message, field.name), field.message_type and field.message_type.name
            if type_name == "KeyValue":
                value.extend(encode_attributes(self.attributes()))
            elif type_name == "AnyValue":
                value.CopyFrom(encode(self.random.choice([self.line(), self.line().encode(), self.attributes()])))
            elif type_name and (field.name not in METRIC_TYPES or field.name == self.metric_type):
                self.fill(value.add() if field.is_repeated else value)
            elif field.type == field.TYPE_STRING and field.is_repeated:
                value.append(self.text())
            elif field.type == field.TYPE_STRING:
                setattr(message, field.name, self.text())
            elif field.name.endswith("unix_nano"):
                setattr(message, field.name, self.now)
            elif field.name in ("trace_id", "span_id"):
                setattr(message, field.name, self.trace_id if field.name == "trace_id" else self.random.randbytes(8))
            elif field.name in ("as_int", "aggregation_temporality"):
                setattr(message, field.name, 2)
        return message

    def post(self, path, body, headers=JSON, status=(200, 202, 204)):
        response = self.server.post(path, body if isinstance(body, bytes) else json.dumps(body).encode(), headers)
        assert response[0] in status, (path, response)
        assert b"rejected" not in response[1]
        self.responses.append(response[1])

    def send_otlp(self):
        for otlp_signal, path in ((TRACES, "/v1/traces"), (LOGS, "/v1/logs"), (METRICS, "/v1/metrics")):
            self.server.export(self.fill(otlp_signal.request_type()))
            self.post(path, MessageToDict(self.fill(otlp_signal.request_type())))
        with grpc.insecure_channel(self.server.addresses["otlp_grpc"], [("grpc.enable_http_proxy", 0)]) as channel:
            TraceServiceStub(channel).Export(self.fill(TRACES.request_type()))

    def send_other_spans(self):
        trace_id, start = self.trace_id.hex(), self.now // 1000
        zipkin = {"traceId": trace_id, "id": "a" * 16, "name": self.text(), "timestamp": start, "duration": 1}
        zipkin |= {"tags": self.labels() | {"error": self.text()}}
        zipkin |= {"annotations": [{"timestamp": start, "value": self.text()}]}
        zipkin |= {side: {"serviceName": self.text()} for side in ("localEndpoint", "remoteEndpoint")}
        self.post("/api/v2/spans", [zipkin])
        tags = [{"key": key, "type": "string", "value": value} for key, value in self.labels().items()]
        jaeger = {"traceID": trace_id, "spanID": "b" * 16, "operationName": self.text(), "startTime": start}
        jaeger |= {"tags": tags, "logs": [{"timestamp": start, "fields": tags}], "warnings": [self.text()]}
        jaeger |= {"duration": 1, "process": {"serviceName": self.text(), "tags": tags}}
        self.post("/v1/traces", {"data": [{"traceID": trace_id, "spans": [jaeger]}]})

    def send_lines_and_samples(self):
        self.post("/v1/logs?service=lines", self.line().encode(), {"content-type": "text/plain"})
        self.post(loki_push.PATH, loki_push.json_push(self.labels(), [str(self.now), self.line(), self.labels()]))
        entry = loki_push.encode_entry(self.now, self.line().encode(), **self.labels())
        stream = loki_push.encode_stream(f'{{token="{self.secret()}"}}', entry)
        self.post(loki_push.PATH, loki_push.compress(stream), PROTOBUF)
        labels = {"__name__": "up", "job": self.text(), "instance": self.text()} | self.labels()
        series = remote_write.encode_series(labels, [(self.now // 10**6, 1)])
        self.post("/v1/prometheus/write", remote_write.compress(series), remote_write.HEADERS)

    def send_invalid_request(self):
        self.post("/v1/traces", {"resourceSpans": f"mysql://al:{self.secret()}@db"}, status=(200, 400))
        self.responses.append(self.server.get("/api/v1/status")[1])


def send_all(server):
    senders = [Sender(server, seed) for seed in range(examples(40))]
    for sender in senders:
        sender.send_otlp()
        sender.send_other_spans()
        sender.send_lines_and_samples()
        sender.send_invalid_request()
    return senders


def read_answers(server, senders):
    paths = ["/api/v1/logs?limit=1000", "/prometheus/api/v1/series?match[]={__name__=~%22.%2B%22}"]
    answers = {path: server.get(path) for path in [*paths, *(f"/api/v1/traces/{s.trace_id.hex()}" for s in senders)]}
    assert {status for status, _ in answers.values()} == {200}
    return {path: body for path, (_, body) in answers.items()}


def find_credentials(contents):
    """Return the text around the first credential, by the name of each content that has one."""
    positions = {name: max(content.find(form) for form in FORMS) for name, content in contents.items()}
    return {name: contents[name][max(0, at - 80) : at + 40] for name, at in positions.items() if at >= 0}


def test_credentials_are_in_no_file_table_backup_or_answer(tmp_path):
    data_dir, backup_path = tmp_path / "data", tmp_path / "backup.zip"
    with running_server("up", data_dir, "--no-local-agent", "--segment-age=60s", "--metrics-segment-age=60s") as server:
        senders = send_all(server)
        server.stop(signal.SIGKILL)
    assert any(b"[token]" in content for content in read_files(data_dir / "log").values())
    responses = b"".join(response for sender in senders for response in sender.responses)
    assert find_credentials(read_files(tmp_path) | {"responses": responses}) == {}
    assert (data_dir / "privacy-suffix.key").exists()  # without a key, the suffix of a label would confirm a guess

    with running_server("up", data_dir, "--no-local-agent") as server:
        eventually(lambda: is_log_empty(server))
        assert server.get_json("/api/v1/status")["ingest"]["quarantined"] == 0
        answers = read_answers(server, senders)
        assert run_command("backup", str(backup_path), "--data-dir", str(data_dir)).returncode == 0
        assert server.stop() == 0
    assert all(b"[token]" in answer for answer in answers.values())
    with ZipFile(backup_path) as backup:
        assert find_credentials({name: backup.read(name) for name in backup.namelist()}) == {}
    assert find_credentials(answers | read_tables(data_dir) | read_files(tmp_path)) == {}


def test_privacy_off_keeps_credentials(tmp_path):
    with running_server("up", tmp_path / "data", "--no-local-agent", "--privacy=off") as server:
        senders = send_all(server)
        eventually(lambda: is_log_empty(server))
        answers = read_answers(server, senders)
    assert find_credentials(answers).keys() == answers.keys()
    assert not any(b"[token]" in answer for answer in answers.values())

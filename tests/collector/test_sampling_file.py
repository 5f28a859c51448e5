import json
from pathlib import Path

import pytest
from google.protobuf import json_format
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message_factory import GetMessageClass
from spanhouse_collector.sampling_file import SamplingFile
from spanhouse_runtime.config_file import InvalidFile

FILE = """
default_strategy: {type: probabilistic, param: 0.1}
service_strategies:
  - {service: search, type: ratelimiting, param: 5}
  - service: shop
    type: probabilistic
    param: 1
    upper_bound: 10
    operation_strategies:
      - {operation: GET /health, param: 0}
"""
# The messages of jaeger-idl, proto/api_v2/sampling.proto, in the order of field numbers. Names with [] are repeated.
MESSAGES = {
    "Probabilistic": {"samplingRate": "DOUBLE"},
    "RateLimiting": {"maxTracesPerSecond": "INT32"},
    "Operation": {"operation": "STRING", "probabilisticSampling": "Probabilistic"},
    "PerOperation": {
        "defaultSamplingProbability": "DOUBLE",
        "defaultLowerBoundTracesPerSecond": "DOUBLE",
        "perOperationStrategies[]": "Operation",
        "defaultUpperBoundTracesPerSecond": "DOUBLE",
    },
    "Response": {
        "strategyType": "Type",
        "probabilisticSampling": "Probabilistic",
        "rateLimitingSampling": "RateLimiting",
        "operationSampling": "PerOperation",
    },
}


def describe_field(number, name, kind):
    label = "LABEL_REPEATED" if name.endswith("[]") else "LABEL_OPTIONAL"
    description = {"name": name.removesuffix("[]"), "number": number, "label": label}
    if kind.isupper() or kind == "INT32":
        return {**description, "type": f"TYPE_{kind}"}
    return {**description, "type": "TYPE_ENUM" if kind == "Type" else "TYPE_MESSAGE", "typeName": f".{kind}"}


@pytest.fixture(scope="module")
def response():
    """Return the message type that clients of Jaeger's remote sampler parse, which rejects unknown fields."""
    types = [{"name": name, "number": number} for number, name in enumerate(("PROBABILISTIC", "RATE_LIMITING"))]
    messages = [
        {"name": name, "field": [describe_field(number, *item) for number, item in enumerate(fields.items(), 1)]}
        for name, fields in MESSAGES.items()
    ]
    content = {"name": "s", "syntax": "proto3", "messageType": messages, "enumType": [{"name": "Type", "value": types}]}
    pool = DescriptorPool()
    pool.Add(json_format.ParseDict(content, FileDescriptorProto()))
    return GetMessageClass(pool.FindMessageTypeByName("Response"))


@pytest.fixture
def path(tmp_path):
    path = tmp_path / "sampling.yaml"
    path.write_text(FILE)
    return path


def test_jaeger_clients_can_parse_all_responses(path, response):
    file = SamplingFile(path)
    responses = {service: json.loads(file.response(service)) for service in ("search", "shop", "unknown", "")}
    for document in responses.values():
        message = json_format.MessageToDict(
            json_format.ParseDict(document, response()), always_print_fields_with_no_presence=True
        )
        assert {**message, **document} == message
    assert responses["search"] == {"strategyType": "RATE_LIMITING", "rateLimitingSampling": {"maxTracesPerSecond": 5}}
    assert responses["unknown"] == responses[""]
    assert responses["unknown"]["probabilisticSampling"] == {"samplingRate": 0.1}
    assert responses["shop"]["operationSampling"] == {
        "defaultSamplingProbability": 1,
        "defaultLowerBoundTracesPerSecond": 0,
        "defaultUpperBoundTracesPerSecond": 10,
        "perOperationStrategies": [{"operation": "GET /health", "probabilisticSampling": {"samplingRate": 0}}],
    }


def test_changed_file_is_reloaded_unless_it_is_invalid(path, caplog):
    file = SamplingFile(path)
    path.write_text("default_strategy: {type: probabilistic, param: 0.25}")
    file.refresh()
    reloaded_response = file.response("shop")
    assert json.loads(reloaded_response)["probabilisticSampling"] == {"samplingRate": 0.25}
    path.write_text("default_strategy: 5")
    for _ in range(2):
        file.refresh()
    assert (file.response("shop"), caplog.text.count("stay in use")) == (reloaded_response, 1)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (None, "yaml: No such file"),
        ("a: [", "yaml:[12]: .*expected"),
        ("", "yaml:1: default_strategy: this key is missing"),
        ("service_strategies: []", "yaml:1: default_strategy: this key is missing"),
        ("default_strategy: {type: constant, param: 1}", "default_strategy.type: .*'probabilistic' or 'ratelimiting'"),
        ("default_strategy: {type: probabilistic, param: 2}", "default_strategy: .*from 0 to 1"),
        (
            "default_strategy: {type: ratelimiting, param: 0.5}",
            "default_strategy: .*a whole number of traces per second",
        ),
        ("default_strategy: {type: ratelimiting, param: 5, upper_bound: 1}", "cannot have bounds"),
        (
            FILE.replace("param: 0}", "param: -1}"),
            r"yaml:\d+: service_strategies\[1].operation_strategies\[0].param: .*or equal to 0",
        ),
        (FILE.replace("service: shop", "service: search"), "service_strategies: .*duplicate service 'search'"),
    ],
)
def test_error_for_invalid_file_names_the_location(path, content, message):
    if content is None:
        path.unlink()
    else:
        path.write_text(content)
    with pytest.raises(InvalidFile, match=message):
        SamplingFile(path)


def test_example_in_the_documentation_is_valid(path):
    text = (Path(__file__).parents[2] / "docs/guides/instrumentation.md").read_text("utf-8")
    path.write_text(text.partition("```yaml\n")[2].partition("```")[0])
    assert json.loads(SamplingFile(path).response("search"))["rateLimitingSampling"] == {"maxTracesPerSecond": 20}


def test_reload_logs_number_of_services(path, caplog):
    file = SamplingFile(path)
    path.write_text(FILE + "\n")

    with caplog.at_level("INFO", "spanhouse"):
        file.refresh()

    assert [(record.message, record.services) for record in caplog.records] == [("reloaded sampling_file", 2)]

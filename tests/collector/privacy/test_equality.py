"""`spanhouse-run`, the server's native module and a simple implementation give equal results."""

import json
import random
from pathlib import Path

import pytest
import yaml
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.messages import MessageCensor
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.signals import LOGS, METRICS, TRACES
from spanhouse_instrumentation.privacy.censor import censor_attributes
from spanhouse_instrumentation.privacy.rules import Rules
from spanhouse_instrumentation.privacy.rules_parser import parse_rules
from spanhouse_storage.engine import interface
from spanhouse_storage.ingest import native

from tests.collector.privacy import random_requests, reference
from tests.collector.privacy.otlp_values import (
    KEY,
    create_rewriter,
    decode_attributes,
    encode,
    rewrite,
    rewrite_attributes,
    rewrite_body,
    rewrite_span,
)
from tests.support.geo import write_mmdb
from tests.support.logs import logs_request, logs_segment, record
from tests.support.spans import request, span

VECTORS = yaml.safe_load(Path(__file__).with_name("vectors.yaml").read_text())


def send_with_spanhouse_run(rules, attributes):
    return as_lists(censor_attributes(Rules(parse_rules(rules, lambda: KEY)), attributes))


def as_lists(value):
    if isinstance(value, dict):
        return {key: as_lists(member) for key, member in value.items()}
    return list(map(as_lists, value)) if isinstance(value, (list, tuple)) else value


@pytest.mark.parametrize("vector", VECTORS)
def test_vectors(vector):
    rules = json.dumps(vector["rules"])
    assert repr(rewrite_attributes(rules, vector["sent"])) == repr(vector["stored"])
    assert repr(send_with_spanhouse_run(rules, vector["sent"])) == repr(vector["stored"])


@pytest.mark.slow
def test_server_equals_spanhouse_run_for_random_rules_and_values():
    for seed in range(random_requests.SEEDS):
        generator = random.Random(seed)
        rules = json.dumps(random_requests.create_rules(generator))
        attributes = random_requests.create_attributes(generator, 25)
        name = random_requests.create_text(generator)
        span = rewrite_span(rules, attributes, name)
        assert repr(decode_attributes(span.attributes)) == repr(send_with_spanhouse_run(rules, attributes)), seed
        assert span.name == Rules(parse_rules(rules, lambda: KEY)).text(name), seed


@pytest.mark.slow
@pytest.mark.parametrize("signal", [TRACES, LOGS, METRICS], ids=lambda signal: signal.name)
def test_native_module_equals_python_for_random_requests(signal, tmp_path):

    path = tmp_path / "privacy.yaml"
    geo_file = GeoFile(write_mmdb(tmp_path / "geo.mmdb"))

    def rewrite_all(rewrite):
        for seed in range(random_requests.SEEDS):
            generator = random.Random(seed)
            rules = random_requests.create_rules(generator) + random_requests.create_server_rules(generator)
            generator.shuffle(rules)
            path.write_text(json.dumps(rules))
            (rewriter,) = PrivacyPolicy(path, is_strict=seed % 3 == 0, key=KEY, geo_file=geo_file).rewriters("default")
            body = random_requests.create_request(generator, signal).SerializeToString()
            result = rewrite(rewriter, signal, body)
            assert rewrite(rewriter, signal, body) == result, "a repeated request would not be recognized"
            yield signal.request_type.FromString(result.body), result.hits, result.has_fewer_items

    results = zip(rewrite_all(Rewriter.rewrite), rewrite_all(reference.rewrite), strict=True)
    for seed, (native_result, python_result) in enumerate(results):
        assert native_result == python_result, seed


@pytest.mark.slow
def test_native_module_equals_python_for_random_json_lines(tmp_path):
    path, cases = tmp_path / "privacy.yaml", []
    geo_file = GeoFile(write_mmdb(tmp_path / "geo.mmdb"))
    for seed in range(random_requests.SEEDS):
        generator = random.Random(seed)
        geo_rules = [{"geo": ["ip", "a.b", "a"]}] if seed % 4 == 0 else []
        path.write_text(json.dumps(random_requests.create_rules(generator) + geo_rules))
        (rewriter,) = PrivacyPolicy(path, is_strict=seed % 3 == 0, key=KEY, geo_file=geo_file).rewriters("default")
        records = [record(random_requests.create_json_line(generator)) for _ in range(20)]
        cases.append((rewriter, logs_request({"shop": records}).SerializeToString()))
    for seed, (rewriter, body) in enumerate(cases):
        assert rewriter.rewrite(LOGS, body) == reference.rewrite(rewriter, LOGS, body), seed


def test_native_module_changes_members_of_a_json_line_without_python(monkeypatch):
    monkeypatch.delattr(MessageCensor, "body")
    rules = "[{drop: user.email}, {mask: pins}, {hash: id}, {scrub: '*'}]"
    line = '{"user": {"email": "al@shop.example", "age": 7}, "pins": [1, null], "id": 7, "ms": 1.50, "msg": "a\\n"}\n'
    digest = send_with_spanhouse_run(rules, {"id": 7})["id"]
    stored = '{"user":{"age":7},"pins":["***",null],"id":"HASH","ms":1.5,"msg":"a\\n"}\n'
    assert rewrite_body(rules, line) == stored.replace("HASH", digest)


@pytest.mark.slow
@pytest.mark.parametrize("action", ["scrub", "url", "ip_prefix", "bucket", "hash"])
def test_native_actions_equal_those_of_spanhouse_run(action):
    generator, rules = random.Random(action), f"{action}: '*'"
    values = [random_requests.create_value(generator, 0) for _ in range(20 * random_requests.SEEDS)]
    values += [round(generator.lognormvariate(0, 12), generator.choice([None, 9])) % 2**63 for _ in range(500)]
    attributes = {f"key{index % 50}.{index // 50}": value for index, value in enumerate(values)}
    assert rewrite_attributes(rules, attributes) == send_with_spanhouse_run(rules, attributes)


def test_native_module_returns_an_unchanged_request_as_it_is():
    body = request({"shop": [span(attributes={"url.path": "/orders"})]}).SerializeToString()
    assert create_rewriter("[{drop: user.id}, {url: url.*}, {scrub: '*'}]").rewrite(TRACES, body).body is body


@pytest.mark.slow
def test_ingest_finds_no_member_in_a_line_that_a_rule_has_dropped():
    generator = random.Random(1)
    records = [record("") for _ in range(30 * random_requests.SEEDS)]
    for item in records:
        item.body.CopyFrom(encode(random_requests.create_body(generator)))
    sent = logs_request({"shop": records})

    def has_key(request):
        (blocks,) = native.convert(interface.LOGS, logs_segment([request]))
        return b"\x07user.id" in dict(blocks)["logs"]  # with its length, as the keys of attributes are stored

    assert (has_key(sent), has_key(rewrite("drop: user.id", LOGS, sent))) == (True, False)

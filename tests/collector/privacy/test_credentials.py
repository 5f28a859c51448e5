"""The masking of credentials, which applies by default."""

import json

import pytest
from spanhouse_collector.privacy.alerts import censor_alert
from spanhouse_collector.privacy.credentials import mask_credentials
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.suffix_key import SuffixKey
from spanhouse_collector.signals import METRICS, TRACES

from tests.collector.privacy.credential_texts import (
    CREDENTIAL_ATTRIBUTES,
    HARMLESS,
    HARMLESS_ATTRIBUTES,
    WITH_CREDENTIAL,
    WITH_DIVIDED_PASSWORD,
)
from tests.collector.privacy.otlp_values import (
    KEY,
    decode_attributes,
    encode_attributes,
    rewrite,
    rewrite_attributes,
    rewrite_body,
    rewrite_span,
)

SECRET = "c8Hv52yMe0Ri74kDs1Nz"


@pytest.fixture(scope="module")
def mask():
    (step,) = PrivacyPolicy().steps("shop")
    return step


@pytest.fixture
def apply_rules(tmp_path):
    def apply(rules, attributes, **options):
        (tmp_path / "privacy.yaml").write_text(rules)
        for step in PrivacyPolicy(tmp_path / "privacy.yaml", key=KEY, **options).steps("shop"):
            attributes = rewrite_attributes(step, attributes)
        return attributes

    return apply


def rewrite_everywhere(mask, text):
    span = rewrite_span(mask, {"note": text, "list": [text], "map": {"note": text}, "bytes": text.encode()}, text)
    values = decode_attributes(span.attributes)
    texts = [span.name, values["note"], values["list"][0], values["map"]["note"], values["bytes"].decode()]
    return {*texts, rewrite_body(mask, text)}


@pytest.mark.slow
@pytest.mark.parametrize(
    "join",
    [lambda first, second: json.dumps({"a": first, "b": second}), "{}\n{}".format],
    ids=["members", "lines"],
)
def test_credential_is_masked_beside_any_other(join):
    texts = [template.replace("§", SECRET) for template in WITH_CREDENTIAL]
    results = (mask_credentials(join(first, second)) for first in texts for second in texts)
    assert [result for result in results if SECRET in result] == []


@pytest.mark.parametrize("template", WITH_CREDENTIAL)
def test_credential_is_masked_and_the_text_around_it_stays(mask, template):
    (result,) = rewrite_everywhere(mask, template.replace("§", SECRET))
    assert SECRET not in result
    assert rewrite_everywhere(mask, result) == {result}
    before, after = template.split("§")
    if not any(part in template for part in ("ghp_", "sk-", "eyJ", "sid=§ ", '["§"]', "\\")):  # these mask more
        assert result in (f"{before}[token]{after}", f"{before}[password]{after}")


@pytest.mark.parametrize("text", HARMLESS)
def test_harmless_text_stays(mask, text):
    assert rewrite_everywhere(mask, text) == {text}


@pytest.mark.parametrize("password", ["winter", "p@ss:w0rd", "a8/Kq2+Zx9w=", "1234", "ä#?&x"])
def test_any_password_of_a_url_is_masked(mask, password):
    assert rewrite_everywhere(mask, f"no route to mysql://al:{password}@db/a?to=al@shop.example") == {
        "no route to mysql://al:[password]@db/a?to=al@shop.example"
    }


def test_names_of_attributes_tell_credentials_from_other_values(mask):
    harmless = {
        "session.id": SECRET,
        "gen_ai.usage.input_tokens": 4711,
        "aws.s3.key": SECRET,
        "next_page_token": SECRET,
        "has_password": True,
        "k8s.secret": "db-credentials",
        "user.hash": SECRET,
    }
    sent = {
        "http.request.header.authorization": ["Digest username=al"],
        "http.response.header.set-cookie": ["a=b; Path=/"],
        "db.password": "winter",
        "pin_password": 471147,
        "request": {"user": "al", "apiKey": "winter", "cookies": {"sid": SECRET, "theme": "dark"}},
        "process.command_args": ["app", "--password", "winter", "--port", "80"],
        "url.query": f"key={SECRET}&q=shoes",
    }
    assert rewrite_attributes(mask, sent | harmless) == harmless | {
        "http.request.header.authorization": ["[token]"],
        "http.response.header.set-cookie": ["[token]"],
        "db.password": "[token]",
        "pin_password": "[token]",
        "request": {"user": "al", "apiKey": "[token]", "cookies": {"sid": "[token]", "theme": "dark"}},
        "process.command_args": ["app", "--password", "[token]", "--port", "80"],
        "url.query": "key=[token]&q=shoes",
    }


@pytest.mark.parametrize(("key", "value"), CREDENTIAL_ATTRIBUTES)
def test_attribute_with_a_clear_name_is_masked_whatever_it_looks_like(mask, key, value):
    assert rewrite_attributes(mask, {key: value}) == {key: "[token]"}
    assert rewrite_attributes(mask, {key: [value]}) == {key: ["[token]"]}
    assert rewrite_body(mask, {key: value}) == {key: "[token]"}


@pytest.mark.parametrize(("key", "value"), HARMLESS_ATTRIBUTES)
def test_harmless_attribute_stays(mask, key, value):
    assert rewrite_attributes(mask, {key: value}) == {key: value}


def test_label_may_name_a_secret_of_kubernetes(mask):
    points = [{"attributes": encode_attributes({"secret": value})} for value in ("db-credentials", SECRET)]
    metrics = [{"name": "kube_secret_info", "gauge": {"data_points": points}}]
    request = METRICS.request_type(resource_metrics=[{"scope_metrics": [{"metrics": metrics}]}])
    (metric,) = rewrite(mask, METRICS, request).resource_metrics[0].scope_metrics[0].metrics
    labels = [decode_attributes(point.attributes)["secret"] for point in metric.gauge.data_points]
    assert [label.partition("~")[0] for label in labels] == ["db-credentials", "[token]"]


@pytest.mark.parametrize(("template", "password"), WITH_DIVIDED_PASSWORD)
def test_separator_does_not_end_a_password(mask, template, password):
    assert rewrite_everywhere(mask, template.replace("§", password)) == {template.replace("§", "[password]")}


def test_member_of_a_map_may_name_its_value(mask):
    def listed(password):
        return {"env": [{"name": "DB_PASSWORD", "value": password}, {"name": "DB_USER", "value": "al"}]}

    assert rewrite_attributes(mask, listed("winter")) == listed("[token]")


@pytest.mark.parametrize("name", ["pwd", "Password"])
@pytest.mark.parametrize("password", ["{win;ter!}", "{my}}Pass;word}", "{a;b=c d}"])
def test_password_in_braces_may_contain_separators(mask, name, password):
    text = f"Driver={{ODBC Driver 18}};{name}=§;uid=sa"
    assert rewrite_everywhere(mask, text.replace("§", password)) == {text.replace("§", "[token]")}


def test_colors_do_not_hide_a_pair(mask):
    assert rewrite_body(mask, "\x1b[36mpassword\x1b[0m=winter a=1") == "password=[token] a=1"


def test_line_of_json_stays_valid(mask):
    line = json.dumps({"msg": f'said "token={SECRET}"\nand left', "password": 471147, "n": 5})
    expected = {"msg": 'said "token=[token]"\nand left', "password": "[token]", "n": 5}
    assert json.loads(rewrite_body(mask, line)) == expected


def test_unusual_encodings_hide_nothing(mask):
    def field(number, content):
        return bytes([number << 3 | 2, len(content)]) + content

    value_before_key = field(9, field(2, field(1, b"winter")) + field(1, b"password"))
    unknown_field = bytes([0xA2, 0x06, 15]) + b"password=winter"
    body = field(1, field(2, field(2, value_before_key + unknown_field)))
    result = mask.rewrite(TRACES, body).body
    (span,) = TRACES.request_type.FromString(result).resource_spans[0].scope_spans[0].spans
    assert (b"winter" in result, decode_attributes(span.attributes)) == (False, {"password": "[token]"})


def test_series_stay_apart_by_a_suffix_that_needs_the_common_key():
    def list_labels(key):
        policy = PrivacyPolicy()
        policy.common_key = SuffixKey(key)
        labels = [{"dsn": f"mysql://al:{password}@db"} for password in ("winter", "summer")]
        points = [{"attributes": encode_attributes(attributes)} for attributes in labels]
        metrics = [{"name": "up", "gauge": {"data_points": points}}]
        request = METRICS.request_type(resource_metrics=[{"scope_metrics": [{"metrics": metrics}]}])
        (step,) = policy.steps("shop", is_metrics=True)
        (metric,) = rewrite(step, METRICS, request).resource_metrics[0].scope_metrics[0].metrics
        return [decode_attributes(point.attributes)["dsn"] for point in metric.gauge.data_points]

    assert list_labels(KEY) == list_labels(KEY)
    labels = {*list_labels(KEY), *list_labels(None), *list_labels(None)}
    assert (len(labels), {label[:-16] for label in labels}) == (6, {"mysql://al:[password]@db~"})


def test_default_applies_beside_rules(apply_rules):
    sent = {"user.id": "al", "url.full": "mysql://al:winter@db", "password": "winter"}
    masked = {"url.full": "mysql://al:[password]@db", "password": "[token]"}
    assert apply_rules("[{drop: user.id}, {keep: '*'}]", sent) == masked
    assert apply_rules("[{drop: user.id}]", sent, masks_credentials=False).keys() == masked.keys()
    assert apply_rules("[]", sent, masks_credentials=False) == sent


def test_truncation_does_not_disguise_a_password(apply_rules):
    assert apply_rules("[{truncate: dsn, to: 17}]", {"dsn": "mysql://al:winter@db"}) == {"dsn": "mysql://al:[passw"}


def test_hashes_of_rules_stay(apply_rules):
    sent = {"api.key": SECRET, "note": f"api_key={SECRET}"}
    hashed = apply_rules("[{hash: api.key}]", sent, masks_credentials=False)
    assert apply_rules("[{hash: api.key}]", sent | {"token": "0af7651916cd43dd"}) == hashed | {"token": "[token]"}


def test_received_alerts_lose_credentials_and_stay_apart():
    def censor(password):
        labels = {"alertname": "Down", "instance": f"mysql://al:{password}@db"}
        return censor_alert(PrivacyPolicy(), "shop", labels, {"summary": f"token={SECRET}"}, f"/a?key={SECRET}")

    labels, annotations, url = censor("winter")
    assert labels["instance"] == "mysql://al:[password]@db"
    assert (annotations, url) == ({"summary": "token=[token]"}, "/a?key=[token]")
    assert labels != censor("summer")[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "unit",
    ["token", "token ", "token:", "token=[", "://a:", "a@", "password>", "sk-", "?key=", "Aa", "mysql a -", "curl -u'"],
)
def test_long_texts_are_searched_in_linear_time(mask, unit):
    # Quadratic time would exceed the timeout of the test.
    text = "a://b:winter@c password=" + unit * (300_000 // len(unit)) + "0a " + unit * (300_000 // len(unit))
    assert rewrite_body(mask, text).startswith("a://b:[password]@c")


@pytest.mark.parametrize("password", ["Correct horse is my staple", "it is secret99", "!!!###"])
def test_password_may_resemble_a_message_or_a_mask(mask, password):
    assert rewrite_attributes(mask, {"password": password}) == {"password": "[token]"}
    assert rewrite_body(mask, f"Uid=al;Password={password};A=b") == "Uid=al;Password=[token];A=b"


@pytest.mark.parametrize("password", ["s3/winter", "123/Winter", "12345?x"])
def test_password_of_a_database_may_resemble_a_port_or_a_path(mask, password):
    assert rewrite_body(mask, f"postgres://al:{password}@db/shop") == "postgres://al:[password]@db/shop"

import pytest
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings

SECRET = "4f1c9a7e2b6d8c3a5e0f7b9d"


@pytest.mark.parametrize(
    ("key", "template"),
    [
        ("url.query", "token={0}&page=2"),
        ("url.query", "page=2&X-Amz-Credential={0}&apiKey={0}"),
        ("url.query", "code={0}&state=open"),
        ("url.query", "user%5Bpassword%5D={0}"),
        ("url.full", "http://shop.example/login?next=%2Ftree%3Ftoken%3D{0}%26page%3D2"),
        ("url.full", "http://shop.example/#access_token={0}"),
        ("http.target", "/cart;jsessionid={0}"),
        ("exception.message", "401 for url 'http://shop.example/?key={0}' after 2 s"),
    ],
)
def test_secret_is_masked_by_default(key, template):
    censor = create_censor(Settings())
    assert censor.attribute(key, template.format(SECRET)) == template.format("REDACTED")
    assert censor.text(template.format(SECRET)) == template.format("REDACTED")


@pytest.mark.parametrize("query", ["code=DE&key=price", "author=kafka&max_tokens=5", "q=token&bypass=1", "token="])
def test_other_parameters_stay(query):
    assert create_censor(Settings()).attribute("url.query", query) == query


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"privacy_defaults": False}, "sig=it's"),
        ({"privacy_rules": "- keep: url.query"}, "sig=it's"),
        ({"privacy_rules": "- keep: url.*"}, "sig=REDACTED"),
        ({"privacy_rules": "- scrub: '*'"}, "sig=REDACTED"),
    ],
)
def test_secret_is_sent_only_on_request(settings, expected):
    assert create_censor(Settings(**settings)).attribute("url.query", "sig=it's") == expected

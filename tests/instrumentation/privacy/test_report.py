import pytest
from spanhouse_instrumentation.privacy.report import attributes_of, comparison, report
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings


def test_report_shows_censored_examples_and_hits():
    censor = create_censor(Settings(privacy_rules="- url: url.*\n- bucket: '*.size'\n- scrub: '*'\n"))
    lines = comparison(censor).splitlines()
    assert [line.split()[-1] for line in lines if line.startswith(("client.address", "url.full"))] == [
        "nothing",
        "https://shop.example/orders/{id}",
    ]
    assert any(line.endswith("  no account for [mail], card [card]") for line in lines)
    assert [line.split()[0::2] for line in report(censor).splitlines()[:4]] == [
        ["rule", "hits"],
        ["url", "1"],
        ["bucket", "1"],
        ["scrub", "2"],
    ]


def test_report_without_rules():
    censor = create_censor(Settings(privacy_defaults=False))
    assert report(censor) == "No privacy rules: everything is sent as it is.\n"
    assert comparison(censor, {"a": 1}).splitlines()[1].split() == ["a", "1", "the", "same"]


def test_attributes_are_read_from_json_file(tmp_path):
    path = tmp_path / "attributes.json"
    path.write_text('{"user.id": 7}')
    assert attributes_of(path) == {"user.id": 7}
    for content, problem in (("[]", "not a JSON object"), ("{", "cannot be read as JSON")):
        path.write_text(content)
        with pytest.raises(ValueError, match=problem):
            attributes_of(path)

import threading
from pathlib import Path

import pytest
from spanhouse_instrumentation import errors
from spanhouse_instrumentation.privacy.censor import OpenCensor, censor_attributes
from spanhouse_instrumentation.privacy.rules_parser import ACTIONS
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings

ATTRIBUTES = {"a": "x@y.example", "b": "b", "user.id": "7"}


@pytest.fixture(autouse=True)
def _reset_logged_messages(monkeypatch):
    monkeypatch.setattr(errors, "_logged_messages", set())


@pytest.fixture
def file(tmp_path):
    return tmp_path / "rules.yaml"


def load_censor(rules, *, key="", defaults=True):
    return create_censor(Settings(privacy_rules=str(rules), privacy_key=str(key), privacy_defaults=defaults))


def test_rules_are_a_file_or_yaml_text(file):
    for text in ("- mask: a\n- drop: [b]\n", "- mask: a\n- drop: b, c\n", "[{mask: a}, {drop: b}]", "mask: a\n"):
        file.write_text(text)
        assert censor_attributes(load_censor(file), ATTRIBUTES) == censor_attributes(load_censor(text), ATTRIBUTES)
    assert censor_attributes(load_censor("[{mask: a}, {drop: b}]"), ATTRIBUTES) == {"a": "***"}


def test_no_rules_change_nothing():
    assert isinstance(load_censor("", defaults=False), OpenCensor)


@pytest.mark.parametrize(
    ("rule", "problem", "patterns"),
    [
        ("hsah: a", f"a rule has one action, not hsah; allowed are {', '.join(ACTIONS)}", "hsah, a"),
        ("a", "a rule has one action, not nothing", "a"),
        ("a: mask", "a rule has one action, not a", "a, mask"),
        ("{hash: a, drop: a}", "a rule has one action, not hash, drop", "a"),
        (
            "{mask: a, mask: [[c]]}",
            "mask needs names of attributes or patterns such as http.request.header.*",
            "a, c",
        ),
        ("{to: short, truncate: a}", "`to: short` is not a number of characters", "a"),
        ("{truncate: a, to: [1, 2]}", "`to: 1, 2` is not a number of characters", "a"),
        ("{mask: a, to: 5}", "only truncate has the option `to`, not mask", "a"),
        ("rules: [{drop: a}, {mask: c}]", "a rule has one action, not rules", "rules, a, c"),
    ],
)
def test_invalid_rule_is_logged_and_drops_its_attributes(file, rule, problem, patterns, caplog):
    file.write_text(f"# what we send\n- mask: b\n- {rule}\n")
    assert censor_attributes(load_censor(file), ATTRIBUTES | {"c": "c"} if "c" in patterns else ATTRIBUTES) == {
        "b": "***"
    }
    (message,) = caplog.messages
    assert message.startswith(f"spanhouse instrumentation: privacy rules, {file}:3: {problem}")
    assert message.endswith(f"; dropping {patterns}")


@pytest.mark.parametrize("rule", ["mask:", "{}", "[]", "mask: {}", "''"])
def test_invalid_rule_without_attributes_masks_the_rest(rule, caplog):
    assert censor_attributes(load_censor(f"- keep: b\n- {rule}\n"), ATTRIBUTES) == {"a": "***", "b": "b"}
    (message,) = caplog.messages
    assert "SPANHOUSE_OTEL_PRIVACY_RULES:2: " in message


UNREADABLE = {
    "missing": None,
    "tab": b"- drop: a\n-\tmask: b\n",
    "unclosed list": b"- mask: [a\n- drop: b",
    "not UTF-8": b"\xff",
    "unknown alias": b"- a: *b",
    "too deep": b"[" * 500,
    "empty": b"",
    "only a comment": b"# rules\n",
    "plain text": b"404 page not found",
}


@pytest.mark.parametrize("content", UNREADABLE.values(), ids=UNREADABLE)
def test_unreadable_file_masks_everything(file, content, caplog):
    if content is not None:
        file.write_bytes(content)
    censor = load_censor(file, defaults=False)
    assert censor_attributes(censor, ATTRIBUTES | {"age": 41, "service.name": "shop"}) == {
        "a": "***",
        "b": "***",
        "age": "***",
        "service.name": "shop",
    }
    assert censor.text("x@y.example") == "[mail]"
    (message,) = caplog.messages
    assert "\n" not in message
    assert str(file) in message
    assert message.endswith("; all attributes are masked until the file is corrected")


def test_directory_or_invalid_yaml_masks_everything(tmp_path, caplog):
    for rules in (tmp_path, "- drop: [a"):
        assert censor_attributes(load_censor(rules), ATTRIBUTES) == {"a": "***", "b": "***"}
    assert len(caplog.messages) == 2


def test_empty_list_means_no_rules(file, caplog):
    file.write_text("[]\n")
    assert censor_attributes(load_censor(file), ATTRIBUTES) == {"a": "x@y.example", "b": "b"}
    assert caplog.messages == []


def test_key_is_created_once_per_user(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    hashes = []
    threads = [
        threading.Thread(target=lambda: hashes.append(load_censor("- hash: a\n").attribute("a", "x"))) for _ in range(8)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    (key,) = (tmp_path / "state" / "spanhouse").iterdir()
    assert (len(hashes), len(set(hashes)), key.stat().st_mode & 0o777) == (8, 1, 0o600)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other"))
    assert (
        load_censor("- hash: a\n", key=key).attribute("a", "x")
        == hashes[0]
        != load_censor("- hash: a\n").attribute("a", "x")
    )


def test_key_is_created_only_for_hashes(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    load_censor("- mask: a\n")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("content", [None, "short"])
def test_missing_key_is_replaced_by_random_one(tmp_path, content, caplog):
    if content is not None:
        (tmp_path / "key").write_text(content)
    censors = [load_censor("- hash: a\n", key=tmp_path / "key") for _ in range(2)]
    assert len({"x", *(censor.attribute("a", "x") for censor in censors)}) == 3
    assert len(caplog.messages) == 1
    assert "no key for hashes, so they will differ after a restart" in caplog.text


def test_documented_example_works(tmp_path, caplog):
    text = (Path(__file__).parents[3] / "docs/guides/instrumentation-privacy.md").read_text("utf-8")
    (tmp_path / "key").write_text("k" * 32)
    censor = load_censor(text.partition("```yaml\n")[2].partition("```")[0], key=tmp_path / "key")
    attributes = {"http.request.header.accept": "*/*", "http.request.header.x": "1", "shop.basket.value": 73_412}
    assert censor_attributes(censor, attributes) == {
        **attributes,
        "http.request.header.x": "***",
        "shop.basket.value": 50_000,
    }
    assert caplog.messages == []

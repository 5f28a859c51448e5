"""The alerting file and the files that it names."""

import pytest
from spanhouse_alerting.configuration.check import FileContents
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_runtime.config_file import InvalidFile

from tests.alerting.service.files import write_files

URL = "http://127.0.0.1:1"
RULE = {"alert": "Always", "expr": "vector(1)"}


def rule_names(config):
    return {rule.name for group in config.groups.values() for rule in group.rules}


def test_all_tenants_have_builtin_rules_without_a_file():
    configuration = Configuration(None)
    assert all("ServiceFailing" in rule_names(configuration.of(tenant)) for tenant in ("default", "shop"))
    assert all(name.startswith("Spanhouse") for name in rule_names(configuration.of("_spanhouse")))
    assert not configuration.has_changed()


def test_other_tenants_get_neither_rules_nor_receivers_of_the_default_tenant(tmp_path):
    configuration = Configuration(write_files(tmp_path, URL, rules=[RULE], fallback="backup"))
    receivers = {
        tenant: [receiver.name for receiver in configuration.of(tenant).alertmanager_file.receivers]
        for tenant in ("default", "_spanhouse", "shop")
    }
    assert receivers == {"default": ["team", "backup"], "_spanhouse": ["team", "backup"], "shop": ["log"]}
    assert [rule_names(configuration.of(tenant)) for tenant in receivers] == [{"Always"}, set(), set()]
    assert configuration.fallbacks == {"default": "backup"}


def test_single_builtin_rules_can_be_disabled(tmp_path):
    path = write_files(tmp_path, URL, builtin_rules=True, disabled_rules=["ServiceSlow"])
    assert rule_names(Configuration(None).of("shop")) - rule_names(Configuration(path).of("shop")) == {"ServiceSlow"}


@pytest.mark.parametrize("key", ["notify_each_change", "routing_checked"])
def test_unknown_key_is_refused_by_its_name(tmp_path, key):
    with pytest.raises(InvalidFile, match=f"{key}: this key is unknown"):
        Configuration(write_files(tmp_path, URL, **{key: True}))


def test_new_file_that_matches_a_pattern_is_loaded(tmp_path):
    configuration = Configuration(write_files(tmp_path, URL, rules=[RULE], rule_files=["more/*.yaml"]))
    digest = configuration.digest
    (tmp_path / "more").mkdir()
    (tmp_path / "rules.yaml").rename(tmp_path / "more/rules.yaml")
    assert (configuration.has_changed(), configuration.reload(), configuration.has_changed()) == (True, True, False)
    assert rule_names(configuration.of("default")) == {"Always"}
    assert configuration.digest != digest


def test_invalid_file_keeps_the_previous_configuration_until_it_is_corrected(tmp_path):
    configuration = Configuration(write_files(tmp_path, URL, rules=[RULE]))
    (tmp_path / "rules.yaml").write_text("groups:\n- name: shop\n  rules:\n  - alert: Broken\n    expr: rate(\n")
    assert (configuration.reload(), configuration.has_changed()) == (False, False)
    assert configuration.error.startswith(f"{tmp_path}/rules.yaml:5: groups[0].rules[0].expr: ")
    assert rule_names(configuration.of("default")) == {"Always"}

    (tmp_path / "rules.yaml").write_text("groups: []")
    assert (configuration.has_changed(), configuration.reload(), configuration.error) == (True, True, "")


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"rule_file": []}, "rule_file: this key is unknown"),
        ({"rule_files": ["missing.yaml"]}, "missing.yaml: No such file"),
        ({"alertmanagers": ["localhost:9093"]}, "must begin with http://"),
        ({"heartbeat": {"every": "1m"}}, "set either url or url_file"),
        ({"missing_data": 5}, "'5' is not a duration"),
        ({"tenants": {"default": {}}}, "at the top level"),
        ({"tenants": {"a b": {}}}, "a tenant has"),
        ({"counts": [{"name": "a", "q": "status = error"}] * 2}, "'a' is repeated"),
    ],
)
def test_error_names_the_cause(tmp_path, settings, message):
    with pytest.raises(InvalidFile, match=message):
        Configuration(write_files(tmp_path, URL, **settings))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("fallback: boss", "2: fallback: config_file has no receiver 'boss'"),
        ("tenants:\n  shop:\n    fallback: boss", "4: tenants.shop.fallback: config_file has no receiver 'boss'"),
        ("disabled_rules:\n- ServiceSlow\n- Slow", "4: disabled_rules[1]: there is no built-in rule 'Slow'"),
        ("escalations:\n- after: 1m\n  receiver: x", "4: escalations[0].receiver: config_file has no receiver 'x'"),
        (
            "maintenance:\n- time_intervals: [night]",
            "3: maintenance[0].time_intervals: config_file has no time interval 'night'",
        ),
    ],
)
def test_error_for_an_undefined_name_has_its_position(tmp_path, text, message):
    path = tmp_path / "alerting.yaml"
    path.write_text(f"analysis: false\n{text}")
    with pytest.raises(InvalidFile) as error:
        Configuration(path)
    assert str(error.value) == f"{path}:{message}"


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_files_of_windows_are_read(tmp_path, encoding):
    path = tmp_path / "alerting.yaml"
    path.write_bytes("# é\r\nmissing_data: 1m30s\r\nexternal_labels: {region: no}\r\n".encode(encoding))
    options = Configuration(path).of("default").evaluation
    assert (options.missing_data, options.external_labels) == (90_000, {"region": "no"})


def test_pattern_without_a_match_has_a_warning_that_follows_the_files(tmp_path):
    configuration = Configuration(write_files(tmp_path, URL, rule_files=["more/*.yml"]))
    warning = f"rule_files: {tmp_path}/more/*.yml matches no file"
    assert (configuration.of("default").warnings, configuration.of("shop").warnings) == ((warning,), ())

    (tmp_path / "more").mkdir()
    (tmp_path / "rules.yaml").rename(tmp_path / "more/shop.yaml")
    assert (configuration.has_changed(), configuration.reload()) == (True, True)
    assert configuration.of("default").warnings == (f"{warning}, but its directory has shop.yaml",)

    both_spellings = Configuration(write_files(tmp_path, URL, rule_files=["more/*.yml", "more/*.yaml"]))
    assert both_spellings.of("default").warnings == ()


def test_single_text_stands_for_a_list_of_texts(tmp_path):
    route = {"group_by": "job", "routes": [{"matchers": "a=b"}]}
    path = write_files(tmp_path, URL, rules=[RULE], route=route, rule_files="rules.yaml", disabled_rules="ServiceSlow")
    config = Configuration(path).of("default")
    root = config.alertmanager_file.route
    assert (rule_names(config), config.settings.disabled_rules) == ({"Always"}, ("ServiceSlow",))
    assert (root.group_by, [str(matcher) for matcher in root.routes[0].matchers]) == (("job",), ['a="b"'])


RULE_START = "groups:\n- name: a\n  rules:\n  - alert: A\n    "


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("rule_files: []\nroute: {receiver: a}", r":2: route: this key belongs in .* `config_file` names$"),
        ("rule_files: []\ngroups: []", r":2: groups: this key belongs in a rule file"),
        ("rule_files: {a: b}", "rule_files: expected a list$"),
        ("slos: checkout", "slos: expected a list$"),
        ("heartbeat: [a]", "heartbeat: expected a mapping"),
        ("external_labels: a", "external_labels: expected a mapping"),
        ("config_file: [a]", "config_file: expected a single text$"),
        ("capacities: [{name: a, limit: 1, expr: disk.usage}]", "disk_usage"),
        (RULE_START + "expr: queue.depth > 1", ':5: .*queue_depth, or "queue.depth" in braces$'),
        (RULE_START + """expr: up{a="b.c"} > 1.5 >""", "^(?!.*underscores)"),
        (RULE_START + "annotations:\n      s: {{ $labels.job }}", ":6: .*put quotes"),
        (RULE_START + "annotations:\n      s: {{ $labels.job }} is down", ":6: .*put quotes"),
        (RULE_START + "annotations: {s: a, s: '{{ $value }}'}", "a key is repeated$"),
    ],
)
def test_check_names_the_cause_of_a_common_mistake(tmp_path, text, message):
    (tmp_path / "file.yaml").write_text(text)
    with pytest.raises(InvalidFile, match=message):
        FileContents().read(tmp_path / "file.yaml")

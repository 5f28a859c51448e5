"""The examples of the guides are valid files."""

import re
from pathlib import Path

from spanhouse_alerting.check import FileContents
from spanhouse_alerting.configuration import Configuration
from spanhouse_alerting.files.alerting_file import AlertingFile
from spanhouse_alerting.files.receivers import Receiver
from spanhouse_alerting.rules import builtin_groups

DOCS = Path(__file__).parents[3] / "docs"


def examples(name):
    return re.findall(r"```yaml\n(.*?)```", (DOCS / name).read_text("utf-8"), re.DOTALL)


def test_examples_are_a_complete_configuration(tmp_path):
    routes, settings, rules = examples("guides/alerting.md")
    (tmp_path / "rules").mkdir()
    (tmp_path / "rules/shop.yaml").write_text(rules)
    (tmp_path / "alertmanager.yml").write_text(routes)
    (tmp_path / "alerting.yaml").write_text("".join([settings, *examples("guides/alerting-analyses.md")]))
    config = Configuration(tmp_path / "alerting.yaml").of("default")
    assert f"{tmp_path}/rules/shop.yaml;shop" in config.groups
    assert (config.alertmanager_file.route.receiver, len(config.settings.analyses)) == ("team", 4)


def test_guide_to_notifications_has_a_correct_example_and_all_types(tmp_path):
    (tmp_path / "alertmanager.yml").write_text(*examples("guides/notifications.md"))
    (tmp_path / "slack-url").touch()
    contents = FileContents()
    contents.read(tmp_path / "alertmanager.yml")
    assert [*contents.find_problems(), *contents.find_key_warnings()] == []
    types = re.findall(r"^\| `(\w+_configs)` \|", (DOCS / "guides/notifications.md").read_text("utf-8"), re.MULTILINE)
    assert set(types) == Receiver.model_fields.keys() - {"name", "labels"}


def test_every_key_of_the_alerting_file_is_documented():
    table = (DOCS / "guides/alerting.md").read_text("utf-8").partition("## The alerting file")[2].partition("\n## ")[0]
    assert [key for key in AlertingFile.model_fields if f"`{key}`" not in table] == []


def test_types_of_builtin_alerts_are_documented():
    types = {rule.labels.get("type") for group in builtin_groups().values() for rule in group.rules} - {None}
    section = (DOCS / "guides/alerting.md").read_text("utf-8").partition("The label `type` is ")[2].partition(". ")[0]
    assert set(re.findall("`(.*?)`", section)) == types

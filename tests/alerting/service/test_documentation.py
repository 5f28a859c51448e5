"""The examples of the guides are valid files."""

import re
from pathlib import Path

import pytest
import yaml
from spanhouse_alerting.configuration.alerting_file import AlertingFile
from spanhouse_alerting.configuration.check import FileContents
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.receivers.receiver import Receiver
from spanhouse_alerting.rules import builtin_groups

DOCS = Path(__file__).parents[3] / "docs"
REFERENCE = (DOCS / "reference/alerting.md").read_text("utf-8")


def apply_examples(directory, *guides):
    """Add each example to the file that its first line names, as a reader would, and check the files after each."""
    (directory / "rules").mkdir()
    documents = {}
    for guide in guides:
        for example in re.findall(r"```yaml\n(.*?)```", (DOCS / guide).read_text("utf-8"), re.DOTALL):
            name, keys = re.match(r"# (\S+)\n", example)[1], yaml.safe_load(example)
            document = documents.setdefault(name, {})
            if "receivers" in keys:
                keys["receivers"] += document.get("receivers", [])
            document.update(keys)
            (directory / name).write_text(yaml.safe_dump(document))
            contents = FileContents()
            contents.read(directory / name)
            assert [*contents.find_problems(), *contents.find_key_warnings()] == [], example


@pytest.mark.slow
def test_examples_are_a_complete_configuration(tmp_path):
    apply_examples(tmp_path, "guides/alerting.md", "guides/alerting-analyses.md")
    config = Configuration(tmp_path / "alerting.yaml").of("default")
    assert f"{tmp_path}/rules/shop.yaml;shop" in config.groups
    assert (config.alertmanager_file.route.receiver, len(config.settings.analyses)) == ("team", 4)


@pytest.mark.slow
def test_examples_of_notifications_are_correct(tmp_path):
    for secret in ("slack-url", "smtp-password", "pagerduty-key", "teams-url"):
        (tmp_path / secret).touch()
    apply_examples(tmp_path, "guides/notifications.md")
    assert Configuration(tmp_path / "alerting.yaml").of("default").alertmanager_file.route.receiver == "chat"


def test_every_type_of_receiver_is_documented():
    types = re.findall(r"^\| `(\w+_configs)` \|", (DOCS / "reference/receivers.md").read_text("utf-8"), re.MULTILINE)
    assert set(types) == Receiver.model_fields.keys() - {"name", "labels"}


def test_every_key_of_the_alerting_file_is_documented():
    table = REFERENCE.partition("## The alerting file")[2].partition("\n## ")[0]
    assert [key for key in AlertingFile.model_fields if f"`{key}`" not in table] == []


def test_types_of_builtin_alerts_are_documented():
    types = {rule.labels.get("type") for group in builtin_groups().values() for rule in group.rules} - {None}
    section = REFERENCE.partition("The label `type` is ")[2].partition(". ")[0]
    assert set(re.findall("`(.*?)`", section)) == types

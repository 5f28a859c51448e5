"""What a collector does if the store does not give it the saved rules. tests/access/server has the usual cases."""

from types import SimpleNamespace

import pytest
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.saved_rules import SavedRules
from spanhouse_runtime.periodic import OperationalError
from spanhouse_storage import StoreUnavailable

from tests.collector.privacy.otlp_values import rewrite_attributes

pytestmark = pytest.mark.anyio


def revision(number, content):
    return [{"tenant": "shop", "revision": number, "updated": number, "content": content}]


def follower(tmp_path, *answers):
    """Return a policy, and its saved rules from a server that gives these answers."""
    remaining = list(answers)

    async def rows(sql, parameters):
        if isinstance(answer := remaining.pop(0), Exception):
            raise answer
        return SimpleNamespace(rows=[{"rows": answer}])

    store = SimpleNamespace(
        queries=SimpleNamespace(rows=rows), damage=SimpleNamespace(entries=[]), write_count=lambda table: None
    )
    policy = PrivacyPolicy()
    return policy, SavedRules(store, policy, tmp_path / "copy.json")


def actions(policy):
    return [rule.action for rewriter in policy.rewriters("shop") for rule in rewriter.rules.rules]


@pytest.mark.parametrize("answer", [StoreUnavailable("down"), revision(1, "- unknown: a")])
async def test_start_fails_without_the_rules(tmp_path, answer):
    with pytest.raises(OperationalError):
        await follower(tmp_path, answer)[1].load()


@pytest.mark.parametrize("answer", [StoreUnavailable("down"), [], revision(1, "[]"), revision(3, "- unknown: a")])
async def test_rules_stay_after_an_outage_or_an_old_or_invalid_answer(tmp_path, answer):
    policy, saved_rules = follower(tmp_path, revision(2, "- drop: a"), answer)
    await saved_rules.load()
    await saved_rules.refresh()

    assert actions(policy) == ["drop"]


async def test_collector_without_a_geo_file_still_removes_addresses(tmp_path, caplog):
    policy, saved_rules = follower(tmp_path, revision(1, "- geo: a"))
    await saved_rules.load()

    assert rewrite_attributes(policy.rewriters("shop")[0], {"a": "192.0.2.1"}) == {}
    assert "set privacy_geo_file" in caplog.text


async def test_collector_without_a_key_still_hashes(tmp_path, caplog):
    policy, saved_rules = follower(tmp_path, revision(1, "- hash: a"))
    await saved_rules.load()

    assert actions(policy) == ["hash"]
    assert "privacy_key_file is not set" in caplog.text

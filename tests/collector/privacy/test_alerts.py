import pytest
from spanhouse_collector.privacy.alerts import censor_alert
from spanhouse_collector.privacy.parser import parse_rules
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.suffix_key import SuffixKey


@pytest.fixture(scope="module")
def strict():
    return PrivacyPolicy(is_strict=True)


def test_alert_without_personal_data_does_not_change(strict):
    alert = {"alertname": "Down", "instance": "10.0.0.1:9100"}, {"summary": "No answer"}, "http://prometheus/graph"
    assert censor_alert(strict, "shop", *alert) == alert


def test_alerts_are_equal_only_if_they_were_sent_with_equal_labels(strict):
    sent = [{"job": "web", "user_id": "1"}, {"user_id": "1", "job": "web"}, {"job": "web", "user_id": "2"}]
    first, repeated, other = (censor_alert(strict, "shop", labels, {}, "")[0] for labels in sent)
    assert first == repeated != other
    assert set(first) == {"job", "privacy_id"}


def test_several_servers_give_an_alert_the_same_labels(strict):
    alert = {"user_id": "1", "instance": "ada@example.com"}, {}, ""
    first, second = PrivacyPolicy(is_strict=True), PrivacyPolicy(is_strict=True)
    first.common_key = second.common_key = SuffixKey()
    result = censor_alert(first, "shop", *alert)
    assert censor_alert(second, "shop", *alert) == result
    assert censor_alert(strict, "shop", *alert) != result


def test_annotations_lose_secrets_and_the_values_of_removed_labels(strict):
    annotations = {"summary": "4711 (ada@example.com) owes 47110", "password": "secret"}
    assert censor_alert(strict, "shop", {"user_id": "4711"}, annotations, "")[1] == {
        "summary": "*** ([mail]) owes 47110"
    }


def test_name_and_severity_survive_a_rule_for_everything():
    policy = PrivacyPolicy()
    policy.set_saved_rules({"shop": parse_rules("drop: '*'", "saved", None)})
    labels, _, url = censor_alert(policy, "shop", {"alertname": "Down", "severity": "page", "a": "b"}, {}, "http://a")
    assert (labels["alertname"], labels["severity"], "a" in labels, url) == ("Down", "page", False, "")

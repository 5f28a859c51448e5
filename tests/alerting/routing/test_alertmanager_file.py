import pytest
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.alertmanager_file import (
    AlertmanagerFile,
    default_alertmanager_file,
    read_alertmanager_file,
)
from spanhouse_alerting.routing.reachability import unreachable_routes
from spanhouse_alerting.routing.router import Router
from spanhouse_runtime.config_file import InvalidFile

from tests.alerting.routing.timeline import parse_file

EMAIL = "route: {receiver: team}\nreceivers:\n  - {name: team, email_configs: [{to: shop@example.org}]}\n"


def test_receivers_inherit_global_settings(tmp_path):
    path = tmp_path / "alertmanager.yml"
    path.write_text(EMAIL)
    with pytest.raises(InvalidFile, match=r"alertmanager.yml:3: receivers\[0\]: "):
        read_alertmanager_file(path)
    path.write_text(EMAIL + "global: {smtp_smarthost: 'localhost:25', smtp_from: a@example.org, resolve_timeout: 5m}")
    assert read_alertmanager_file(path).receivers[0].email_configs[0].smarthost == "localhost:25"


def test_templates_are_read_relative_to_the_file(tmp_path):
    directory = tmp_path / "config[1]"
    (directory / "templates" / "directory.tmpl").mkdir(parents=True)
    for path in [directory / "templates" / "b.tmpl", directory / "templates" / "a.tmpl", tmp_path / "c.tmpl"]:
        path.write_text(path.stem)
    path = directory / "alertmanager.yml"
    patterns = f"['templates/*.tmpl', 'missing/*', '{tmp_path}/*.tmpl']"
    path.write_text(f"{{route: {{receiver: a}}, receivers: [{{name: a}}], templates: {patterns}}}")
    file = read_alertmanager_file(path)
    assert file.template_texts == ("a", "b", "c")
    assert file.template_patterns[0] == f"{tmp_path}/config[[]1]/templates/*.tmpl"


def test_default_file_groups_by_incident_and_sends_to_the_log():
    file, state = default_alertmanager_file(), TenantState()
    state.apply(Alert(labels={"alertname": name}, state="firing", active_at=0, incident="i1") for name in "AB")
    (group,) = Router(file).groups(state)
    assert (group.receiver, group.labels, len(group.alerts)) == ("log", {"incident": "i1"}, 2)
    assert list(file.receivers[0].integrations) == ["log[0]"]


@pytest.mark.parametrize(
    ("route", "problem"),
    [
        ("{receiver: ''}", "root route needs a receiver"),
        ("{match: {a: b}}", "root route cannot have"),
        ("{continue: true}", "root route cannot have"),
        ("{routes: [{routes: [{receiver: x}]}]}", r"route.routes\[0\].routes\[0\]: the receiver 'x' is not defined"),
        ("{routes: [{active_time_intervals: [x]}]}", "the time interval 'x' is not defined"),
        ("{group_by: [a, '...']}", "cannot be combined"),
        ("{group_by: [a, a]}", "repeated"),
        ("{repeat_interval: 0s}", "cannot be zero"),
        ("{routes: [{match_re: {a: '(?=b)'}}]}", r"yml:\d+: route.routes\[0\].match_re.a: invalid regular expression"),
        ("{routes: [{matchers: [severity]}]}", "'severity' is not a matcher"),
        ("{routes: [{matchers: [{a: b}]}]}", "a list of strings"),
    ],
)
def test_invalid_route(route, problem):
    with pytest.raises(InvalidFile, match=problem):
        parse_file(route)


@pytest.mark.parametrize(
    ("period", "problem"),
    [
        ("times: [{start_time: '22:00', end_time: '06:00'}]", "over midnight"),
        ("times: [{start_time: '9:00', end_time: '10:00'}]", "not a time"),
        ("months: ['december:january']", "ends before it starts"),
        ("weekdays: [mon]", "such as monday:friday"),
        ("days_of_month: ['-1:5']", "ends before it starts"),
        ("days_of_month: ['0']", "not a day"),
        ("months: ['13']", "such as may:august"),
        ("location: Europe", "not a time zone"),
        ("location: ../Berlin", "not a time zone"),
    ],
)
def test_invalid_time_interval(period, problem):
    with pytest.raises(InvalidFile, match=problem):
        parse_file(time_intervals=f"[{{name: a, time_intervals: [{{{period}}}]}}]")


def test_names_are_unique():
    with pytest.raises(InvalidFile, match="the time interval 'a' is defined more than once"):
        parse_file(time_intervals="[{name: a}]", mute_time_intervals="[{name: a}]")
    with pytest.raises(InvalidFile, match="the receiver 'team' is defined more than once"):
        parse_file(receivers="[{name: team}, {name: team}]")


@pytest.mark.parametrize(
    ("routes", "positions"),
    [
        ("{}, {match: {a: x}, routes: [{}, {}]}", ["[1]"]),
        ("{continue: true}, {match: {a: x}}, {match: {a: y}}, {}", []),
        ("{match: {a: x}}, {matchers: [a=x, b=y]}", ["[1]"]),
        ("{matchers: [a=x, b=y]}, {match: {a: x}}", []),
        ("{matchers: ['a=~x.*']}, {matchers: ['a=~x1|x2']}, {matchers: ['a=~x1|y']}", ["[1]"]),
        (
            "{match: {a: x}, routes: [{match: {a: y}}, {match: {a: x}}, {match: {b: y}}]}",
            ["[0].routes[0]", "[0].routes[2]"],
        ),
        ("{matchers: ['a=~x.+', 'a!~x.+']}", ["[0]"]),
    ],
)
def test_unreachable_routes(routes, positions):
    problems = unreachable_routes(parse_file(f"{{routes: [{routes}]}}"))
    assert [problem.split()[0].removeprefix("route.routes") for problem in problems] == positions


def test_errors_for_names_have_their_lines(tmp_path):
    path = tmp_path / "alertmanager.yml"
    path.write_text("receivers:\n- name: a\nroute:\n  receiver: a\n  routes:\n  - receiver: b\n")
    with pytest.raises(InvalidFile, match=r"yml:6: route.routes\[0\]: the receiver 'b' is not defined$"):
        read_alertmanager_file(path)
    path.write_text("route: {receiver: a}\nreceivers:\n- name: a\n- name: a\n")
    with pytest.raises(InvalidFile, match=r"yml:4: receivers\[1\]: the receiver 'a' is defined more than once$"):
        read_alertmanager_file(path)


@pytest.mark.parametrize(
    ("label", "receivers"),
    [
        (None, ["team"]),
        ("on call (db.1)", ["on call (db.1)"]),
        ("on call (db-1)", ["team"]),
        ("lead, team", ["team", "lead"]),
        ("leader", ["team"]),
        ("unknown,lead", ["lead"]),
    ],
)
def test_label_names_the_receivers_if_there_is_no_route(tmp_path, label, receivers):
    path = tmp_path / "alertmanager.yml"
    path.write_text("receivers: [{name: team}, {name: on call (db.1)}, {name: lead}]")
    file, state = read_alertmanager_file(path), TenantState()
    alert = Alert(labels={"receiver": label} if label else {"a": "b"}, state="firing", active_at=0, incident="i1")
    state.apply([alert])
    assert Router(file).receivers_of(alert) == receivers
    assert [group.labels for group in Router(file).groups(state)] == [{"incident": "i1"}] * len(receivers)
    assert unreachable_routes(file) == []


@pytest.mark.parametrize("text", ["{}", "receivers: []", "receivers: team", "receivers: [team, {name: [a]}]"])
def test_file_needs_a_route_or_a_receiver(tmp_path, text):
    path = tmp_path / "alertmanager.yml"
    path.write_text(text)
    with pytest.raises(InvalidFile, match="route: this key is missing"):
        read_alertmanager_file(path)


def test_default_configuration_equals_a_validated_one():
    route = {"receiver": "log", "group_by": ["spanhouse_incident"]}
    validated = AlertmanagerFile.model_validate({"route": route, "receivers": [{"name": "log", "log_configs": [{}]}]})

    assert repr(default_alertmanager_file()) == repr(validated)
    assert default_alertmanager_file().warnings == []

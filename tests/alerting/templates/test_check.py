"""`alerts check` finds what loads but would fail later, and nothing that works."""

import json
import re

import pytest
from spanhouse_alerting.configuration.check import FileContents
from spanhouse_runtime.config_file import InvalidFile

RULE = "groups:\n- name: g\n  rules:\n  - alert: A\n"
ROUTE = "receivers: [{name: a}]\nroute:\n  receiver: a\n"


@pytest.fixture
def check(tmp_path):
    def problems(content):
        path = tmp_path / "file.yaml"
        path.write_text(content if isinstance(content, str) else json.dumps(content), encoding="utf-8")
        contents = FileContents()
        contents.read(path)
        return "\n".join(contents.find_problems())

    return problems


def rules(expr="up", text=""):
    return {"groups": [{"name": "g", "rules": [{"alert": "A", "expr": expr, "annotations": {"text": text}}]}]}


def receivers(text):
    return {"receivers": [{"name": "a", "slack_configs": [{"api_url": "http://127.0.0.1:1", "text": text}]}]}


@pytest.mark.parametrize(
    ("expression", "problem"),
    [
        ('1 + sort_by_label_desc(limitk(2, up), "a")', "sort_by_label_desc is not supported.*\n.*limitk"),
        ('label_replace(up, "a", "b", "c", "(?=d)")', "invalid regular expression"),
        ('up{a=~"(?x)b"}', "invalid regular expression"),
        ('label_join(up, "", "-", "a")', "invalid destination label"),
        ("max_over_time(up[10y:1s])", "the subquery has"),
        ("double_exponential_smoothing(up[5m], 2, 0.5)", "invalid smoothing factor"),
        ("topk(scalar(limit), up)", "^$"),
    ],
)
def test_expression_is_reported_if_it_fails_with_any_data(check, expression, problem):
    assert re.search(problem, check(rules(expression)))


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("{{ if gt $value 9.0 }}{{ .Annotations.a }}{{ end }}", "A: annotations.text: .* no field Annotations"),
        ("{{ $labels.host.name }}", "string has no field name"),
        ('{{ range query "up" }}{{ .Label }}{{ end }}', "no field Label"),
        ('{{ query "up{" }}', "query: "),
        ('{{ printf "limitk(1, up{a=%q})" $labels.a | query }}', "limitk is not supported"),
        ('{{ parseDuration "1 day" }}', "not a duration"),
        ('{{ template "other" }}', "not defined"),
        ("{{ (toTime $labels.a).Years }}", "no field Years"),
        ("{{ $labels.a | parseDuration | humanize }} {{ slice $labels.a 0 8 }}", "^$"),
        ('{{ (index (printf "%s[%s]" $labels.a $labels.b | query) 5).Value }}', "^$"),
    ],
)
def test_rule_template_is_reported_if_it_fails_with_any_data(check, text, problem):
    assert re.search(problem, check(rules(text=text)))


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("{{ if .Alerts }}{{ else }}{{ .Labels }}{{ end }}", r":1: receivers\[0\].slack_configs\[0\]: .* field Labels"),
        ("{{ range .Alerts.Resolved }}{{ .EndsAt.Format }}{{ end }}", "Format: wrong number"),
        ("{{ (index .Alerts 7).Start }} {{ or 1 .State }}", "field Start\n.*field State"),
        ("{{ range (.CommonLabels.Remove .GroupLabels.Names).SortedPairs }}{{ .Key }}{{ end }}", "no field Key"),
        ('{{ define "a" }}{{ .all.Link }}{{ end }}{{ template "a" dict "all" . }}', 'definition "a": .* field Link'),
        ('{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', "includes itself"),
        ('{{ now | tz "Mars/Base" }}', "time zone"),
        ("{{ (tz .CommonLabels.zone now).Hours }}", "no field Hours"),
        ('{{ reReplaceAll "[" "" .Status }}', "invalid regular expression"),
        ('{{ join .GroupLabels.Values "," }}', "expected a value of type string"),
        ("{{ gt .CommonLabels.count 3 }}", "cannot compare"),
        ("{{ range .Status }}{{ end }}", "cannot iterate"),
        ('{{ eq .Status "firing\u200b" }}', r"U\+200B"),
        ('{{ $a := "" }}{{ range .Alerts }}{{ if $a }}{{ $a.Status }}{{ end }}{{ $a = . }}{{ end }}', "^$"),
        ("{{ $a := list }}{{ range .Alerts }}{{ $a = append $a . }}{{ end }}{{ (index $a 3).Status }}", "^$"),
        ('{{ define "a" }}{{ if . }}{{ .Status }}{{ template "a" }}{{ end }}{{ end }}{{ template "a" . }}', "^$"),
        ('{{ mustToDate "2006" (routeLabels "a") }} {{ base64decode .CommonLabels.a }}', "^$"),
    ],
)
def test_notification_template_is_reported_if_it_fails_with_any_data(check, text, problem):
    assert re.search(problem, check(receivers(text)))


def test_route_labels_are_checked_with_those_that_they_inherit(check):
    parent = """  labels: {a: '{{ routeLabels "b" }}', c: '{{ .Team }}'}\n"""
    field, cycle = check(ROUTE + parent + """  routes: [{labels: {b: '{{ routeLabels "a" }}'}}]""").splitlines()
    assert re.search(":4: route.labels.c: .* no field Team", field)
    assert re.search(":5: .*labels.b: .* a -> b -> a", cycle)


def test_files_of_all_tenants_are_checked(check, tmp_path):
    (tmp_path / "shop.yaml").write_text(json.dumps(rules("limitk(1, up)")))
    assert "shop.yaml: A: the aggregation limitk" in check("tenants: {shop: {rule_files: [shop.yaml]}}")


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (RULE + "    for:\u202f1m\n\n\n    expr: up", r"line 5 has .* U\+202F \(narrow no-break space\)"),
        (RULE + "\texpr: up", "line 5 has a tab"),
        (RULE + "\xa0\xa0\xa0\xa0expr: up", r"line 5 has .* U\+00A0"),
        (RULE + "    ex\xadpr: up", r"line 5 has .* U\+00AD"),
        (RULE + "    expr: |\n      up\n      >\u20091", r"line 7 has .* U\+2009"),
        (RULE + "    expr: up\n    annotations: {a: '{{\xa0$value }}'}", r"line 6 has .* U\+00A0"),
        (RULE + "    expr: up # \x1b", r":5: .* U\+001B"),
        (ROUTE + "  routes: [{receiver: a\u200e}]", r"line 4 has .* U\+200E"),
    ],
)
def test_error_names_an_invisible_character_and_its_line(check, content, message):
    with pytest.raises(InvalidFile, match=message):
        check(content)


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (RULE + '    expr: up{a="b\u200b"}', r":5: .* U\+200B"),
        (ROUTE + "  routes: [{matchers: [team\u2060=a]}]", r":4: .* U\+2060"),
        (ROUTE + "global: {smtp_auth_password: a\xa0b}", ":4: this line has an invisible character;"),
        ("\ufeff" + RULE + "    expr: up # a\xa0b\n    annotations: {a: 5\xa0%}", "^$"),
        (RULE + '    expr: up\n    labels: {a: "\\u00a0", b: \U0001f469\u200d\U0001f692}', "^$"),
    ],
)
def test_invisible_character_is_reported_where_values_must_be_exact(check, content, problem):
    assert re.search(problem, check(content))


def test_other_documents_of_an_alertmanager_file_must_be_empty(check):
    assert check(f"---\n---\n{ROUTE}---\n# end\n") == ""
    with pytest.raises(InvalidFile, match=":5: only rule files can have several documents"):
        check(ROUTE + "---\ninhibit_rules: []")

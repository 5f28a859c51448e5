"""Rule files are accepted and rejected as by promtool."""

import json
import re
import subprocess

import pytest
from spanhouse_alerting.files.rule_file import RuleFile
from spanhouse_runtime.config_file import InvalidFile, parse_document

from tests.support.programs import require_program


def with_rule(rule):
    return f"groups: [{{name: g, rules: [{{{rule}}}]}}]"


def with_template(text):
    return with_rule(f"alert: A, expr: up, annotations: {{text: {json.dumps(text)}}}")


VALID = [
    "",
    "groups: []",
    "groups: [{name: a}, {name: b, interval: 0s, limit: -1, rules: []}]",
    with_rule("alert: any name!, expr: 1, for: 1h30m, keep_firing_for: 5m, labels: {a: 1, b: no, c: }"),
    with_rule("record: 'a:b_c', expr: 'sum(rate(x[5m]))', for: 0s, labels: {a: '{{ not a template'}"),
    with_rule("alert: A, expr: up, annotations: {__name__: a}"),
    with_template('{{ template "defined elsewhere" }} }}'),
    with_template('{{ define "a" }} {{ end }}{{ define "a" }}a{{ end }}'),
]
INVALID = [
    "groups: [{name: a}, {name: a}]",
    "groups: [{name: ''}]",
    "groups: [{rules: []}]",
    "groups: [{name: a, interval: 5}]",
    "groups: [{name: a, unknown: 1}]",
    "rules: []",
    with_rule("expr: up"),
    with_rule("alert: A"),
    with_rule("alert: A, expr: ''"),
    with_rule("alert: A, record: a, expr: up"),
    with_rule("alert: A, expr: 'up >'"),
    with_rule("alert: A, expr: 'rate(up)'"),
    with_rule("alert: A, expr: 'unknown(up)'"),
    with_rule("alert: A, expr: 'up{a=~\"(\"}'"),
    with_rule("alert: A, expr: up, for: 1.5m"),
    with_rule("alert: A, expr: up, labels: {a-b: c}"),
    with_rule("alert: A, expr: up, labels: {__name__: c}"),
    with_rule("alert: A, expr: up, labels: {a: '{{'}"),
    with_rule("alert: A, expr: up, annotations: {1a: c}"),
    with_rule("record: a b, expr: up"),
    with_rule("record: a, expr: up, for: 1m"),
    with_rule("record: a, expr: up, keep_firing_for: 1m"),
    with_rule("record: a, expr: up, annotations: {a: b}"),
    *map(
        with_template,
        r"""
{{ }}
{{ $value
{{ $value }
{{ $label.job }}
{{ labels.job }}
{{ $labels.a-b }}
{{ $labels.1a }}
{{ $labels["a"] }}
{{ $value * 100 }}
{{ $value | 100 }}
{{ $value | join }}
{{ humanize($value) }}
{{ (1 }}
{{ 1) }}
{{ 1x }}
{{ "a".b }}
{{ "a }}
{{ "\d" }}
{{ printf '%.2f' $value }}
{{/* a */ }}
{{ /* a */}}
{{ if }}{{ end }}
{{ if 1 }}
{{ end }}
{{ else }}
{{ if 1 }}{{ else }}{{ else }}{{ end }}
{{ if 1 }}{{ $x := 1 }}{{ end }}{{ $x }}
{{ $a, $b := 1 }}
{{ break }}
{{ template a }}
{{ define "a" }}{{ $labels }}{{ end }}
{{ if 1 }}{{ define "a" }}{{ end }}{{ end }}
{{ define "a" }}a{{ end }}{{ define "a" }}b{{ end }}
""".strip().splitlines(),
    ),
]


@pytest.fixture(scope="module")
def accepted_by_promtool(tmp_path_factory):
    directory = tmp_path_factory.mktemp("rules")
    contents = {f"{index}.yaml": content for index, content in enumerate(VALID + INVALID)}
    for name, content in contents.items():
        (directory / name).write_text(content)
    command = [require_program("promtool"), "check", "rules", *contents]
    output = subprocess.run(command, cwd=directory, capture_output=True, encoding="utf-8").stdout
    assert output.count("Checking") == len(contents)
    return {contents[name] for name in re.findall(r"Checking (\S+)\s+SUCCESS", output)}


def read(content):
    return parse_document(content, RuleFile, "rules.yaml")


@pytest.mark.parametrize("content", VALID)
def test_file_is_accepted_as_by_promtool(accepted_by_promtool, content):
    assert content in accepted_by_promtool
    read(content)


@pytest.mark.parametrize("content", INVALID)
def test_file_is_rejected_as_by_promtool(accepted_by_promtool, content):
    assert content not in accepted_by_promtool
    with pytest.raises(InvalidFile, match=r"^rules\.yaml:1: "):
        read(content)


@pytest.mark.parametrize("expression", ["(up[5m])", "up[5m:1m]", '"text"'])
def test_expression_must_be_a_vector_or_scalar(expression):
    with pytest.raises(InvalidFile, match="instant vector or a scalar"):
        read(with_rule(f"alert: A, expr: '{expression}'"))


def test_interval_zero_means_the_default():
    assert read("groups: [{name: a, interval: 0s}]").groups[0].interval == 30_000


def test_each_problem_has_its_line():
    content = """groups:
      - name: shop
        rules:
          - record: a
            expr: up
            for: 1m
          - alert: B
            expr: up
            annotations:
              summary: fine
              description: "{{ $value | round }}"
    """
    with pytest.raises(InvalidFile) as error:
        read(content)
    assert str(error.value).splitlines() == [
        "rules.yaml:6: groups[0].rules[0].for: a recording rule cannot have this key",
        "rules.yaml:11: groups[0].rules[1].annotations.description: "
        'template line 1, column 13: the function "round" is unknown or not supported',
    ]


def test_kubernetes_resource_is_unwrapped():
    content = "kind: PrometheusRule\nmetadata: {name: shop}\nspec:\n  groups:\n  - name: a\n"
    assert [group.name for group in read(content).groups] == ["a"]
    with pytest.raises(InvalidFile, match=r"^rules\.yaml:6: spec\.groups\[1\]\.name: there is already a group 'a'"):
        read(content + "  - name: a\n")


def test_all_documents_and_resources_are_read():
    group = "{name: a, interval: '', partial_response_strategy: abort, rules: [{alert: A, expr: 1, for: ''}]}"
    documents = [
        "# nothing",
        "groups: [{name: a}]",
        f"kind: List\nitems: [{{kind: PrometheusRule, status: {{bindings: []}}, spec: {{groups: [{group}]}}}}]",
        "kind: PrometheusRuleList\nitems: [{spec: {groups: [{name: b}]}}]",
        "",
    ]
    assert [group.name for group in read("\n---\n".join(documents)).groups] == ["a", "a (2)", "b"]


def test_problems_of_later_documents_have_their_lines():
    with pytest.raises(InvalidFile, match=r":3: groups.*missing\n.*:5: kind: .*move the ConfigMap to another file$"):
        read("groups: []\n---\ngroups: [{}]\n---\nkind: ConfigMap")

"""Templates of rules expand as in Prometheus."""

import ast
import json
import math
import re
import subprocess

import pytest
from spanhouse_alerting.templates import (
    TemplateError,
    check_rule_template,
    expand_rule_template,
    find_rule_template_problems,
)
from spanhouse_query.metrics.promql import BadExpression

from tests.support.programs import require_program

LABELS = {"instance": "db-1.example.org:9100", "job": "node exporter", "city": "Zürich", "markup": "<a href='x'>&\""}
VALUE = 1234567.891
EXTERNAL = {"external_labels": {"region": "eu"}, "external_url": "http://127.0.0.1:9090/base"}
UP = [({"__name__": "up", "job": "b"}, 0.0), ({"__name__": "up", "job": "a"}, 1.0)]

NUMBERS = ["0", "-0", "1", "0.5", "-1.5", "59.9999", "60", "999.96", "1000", "1024", "3600", "-90061.5", "100000"]
NUMBERS += ["1e6", "123456789.125", "0.0001", "0.00001234", "1e21", "1e30", "1e-30", "NaN", "+Inf", "-Inf"]
NUMBER_TEMPLATE = (
    '{{ $value }} {{ printf "%.2f|%g|%.3g|%e|%8.1f|%-8.0f|%+08.2f|%.3v|%d" $value $value $value $value $value $value'
    " $value $value $value }} {{ humanize $value }} {{ humanize1024 $value }} {{ humanizePercentage $value }}"
    " {{ gt $value 1.0 }} {{ le $value 1.0 }} {{ if $value }}true{{ end }}"
    " {{ if lt $value 9e9 }}{{ humanizeDuration $value }} {{ humanizeTimestamp $value }}{{ end }}"
)
TEMPLATES = r"""
{{ $labels.instance }} {{ .Labels.job }} {{ $.Value }} {{$value}} [{{ $labels.missing }}]
{{ $labels }} {{ $externalLabels }} {{ $externalLabels.region }} {{ $externalURL }} {{ .ExternalURL }}
a  {{- " b " -}}  c {{/* comment }} */}} d {{- /* trimmed */ -}} e {{-3}} {{ 3 -}} }} {
{{ "tab\t\"\\ \u00e9 \xc3\xa9 \101" }} {{ `raw \n }}` }} {{ 'a' }} {{ '\n' }} {{ true }}
{{ 1.0 }} {{ 1e3 }} {{ 0x1F }} {{ 017 }} {{ 1_000 }} {{ .5 }} {{ +2 }} {{ 1e-7 }}
{{ if eq $labels.job "a" }}1{{ else if eq $labels.job "b" "node exporter" }}2{{ else }}3{{ end }}
{{ if $labels.missing }}1{{ else if 0 }}2{{ else }}3{{ end }}{{if(eq 1 1)}}4{{end}}
{{ with $labels.job }}{{ . }} {{ $.Labels.city }}{{ end }} {{ with $x := "" }}no{{ else }}[{{ $x }}]{{ end }}
{{ range $name, $text := $labels }}{{ $name }}={{ . }},{{ end }} {{ range $text := $labels }}{{ $text }}{{ end }}
{{ range query "none" }}no{{ else }}empty{{ end }}
{{ range $k, $v := $labels }}{{ if eq $k "city" }}{{ continue }}{{ end }}{{ $k }}{{ with 1 }}{{ break }}{{end}}{{end}}
{{ $x := 1 }}{{ if true }}{{ $x = 2 }}{{ $x := 3 }}{{ $x }}{{ end }}{{ $x }}
{{ $x := "" }}{{ range $labels }}{{ $x = print $x . }}{{ end }}{{ $x }}
{{ define "pair" }}{{ .arg0 }}/{{ $.arg1 }}/{{ .arg2 }}{{ end }}{{ template "pair" (args 1 "b") }}
{{ block "b" $labels.job }}<{{ . }}>{{ end }}{{ template "b" }}
{{ and 1 0 2 }} {{ and 1 2 }} {{ or "" 0 "x" }} {{ or "" 0 }} {{ not "" }} {{ 5 | and 1 }} {{ or 1 (index $labels 1) }}
{{ lt 1 2 }} {{ le 2 2 }} {{ gt "b" "a" }} {{ ge 1.5 2.5 }} {{ ne "a" "b" }} {{ eq true false }} {{ eq 1 2 3 }}
{{ len $labels }} {{ len $labels.city }} {{ index $labels "job" }} [{{ index $labels "no" }}] {{ index "abc" 1 }}
{{ slice $labels.instance 0 4 }} {{ slice $labels.instance 5 }} {{ slice "abc" }} {{ slice $labels.city 1 3 }}
{{ $labels.markup | html }} {{ $labels.markup | js }} {{ $labels.markup | urlquery }} {{ urlquery "ü ~*/" 1 }}
{{ print 1 2 "a" "b" 3 1.5 nil }} {{ println 1 "a" }} {{ $value | print | len | }}
{{ printf "%s|%10s|%-10s|%.2s|%q|%x|%v|%5v|%T|%T|%T" "a" "ü" "b" "üöä" "ü\n\x01\"" "hi" "v" true 1 1.5 "" }}
{{ printf "%d|%5d|%-5d|%05d|%+d|%x|%#X|%o|%b|%c|%.3d|% d|%t|100%%" 1 2 3 -4 5 255 255 8 5 65 7 8 true }}
{{ printf "%[2]s %[1]s %s" "a" "b" }} {{ printf "%*d|%.*f|%.f" 4 1 2 1.0 2.5 }} {{ printf "%[3]s" 1 }}
{{ printf "%[0]d %d" 7 8 }} {{ printf "%[3]d %d" 7 8 }} {{ printf "%.*s|%.*f" -1 "abc" -1 1.5 }}
{{ printf "%s %s" 1 }} {{ printf "%d" "a" 2 }} {{ printf "%.2f" "1.234" }} {{ printf "%.1f%" 1.0 }} {{ printf "%f" 1 }}
{{ $value | printf "%.2f% used" }} {{ printf "%s" $labels }} {{ printf "%q" $labels }} {{ printf "%s" $value }}
{{ range query "up" | sortByLabel "job" }}{{ .Labels.job }}={{ .Value }} {{ . | label "__name__" }} {{ end }}
{{ with printf "up{job='%s'}" "a" | query }}{{ . | first | value | humanize }} [{{ first . | strvalue }}]{{ end }}
{{ (query "up" | sortByLabel "job" | first).Labels.job }} {{ len (query "up") }} {{ len (slice (query "up") 1) }}
{{ title "aB cd-ef g_h 1x o'neil über «x" }} {{ toUpper $labels.city }} {{ toLower "ÄB" }} {{ safeHtml "<b>" }}
{{ stripPort $labels.instance }} {{ stripPort "[::1]:80" }} {{ stripPort "::1" }} {{ stripPort ":1" }}
{{ stripDomain $labels.instance }} {{ stripDomain "a.b" }} {{ stripDomain "10.0.0.1:80" }} {{ stripDomain "[::1]:80" }}
{{ stripPort "a"}} {{parseDuration "1h30m"}} {{parseDuration "2w"}} {{"1500" | humanize}} {{2048 | humanize1024 }}
{{ graphLink "up{job=\"a b\"}" }} {{ tableLink "up" }}
{{ toTime $value }} {{ (toTime $value).Unix }} {{ (toTime 1).UnixMilli }} {{ (toTime 0).IsZero }} {{ (toTime 9).Year }}
{{ (toTime 1700000000.25).Format "Monday Mon January Jan 1 01 2 _2 02 002 2006 06 15 3 03 4 04 5 05 PM pm MST" }}
{{ (toTime 86400.25).Format "2006-01-02T15:04:05.000Z07:00 .999 ,00 -0700 -07 -07:00 _2 _2006 Month 02.01.06" }}
{{ $t := toTime 100000 }}{{ $t.Add 28800e9 }} {{ $t.Sub (toTime 0.5) }} {{ ($t.Sub (toTime 1)).Hours }} {{ $t.Weekday }}
{{ $t := toTime 100 }}{{ $t.Sub $t }} {{ $t.Sub ($t.Add 1500) }} {{ $t.Sub (toTime 99.75) }} {{ $t.Truncate 60e9 }}
{{ $t := toTime 100 }}{{ ($t.Sub (toTime 0)).Round 60e9 }} {{ $t.Before (toTime 1) }} {{ $t.After (toTime 1) }}
{{ match "^db-\\d+" $labels.instance }} {{ match "^b" "ab" }} {{ match "a$" "a\n" }} {{ match "(?i)ZÜR" $labels.city }}
{{ reReplaceAll "(.*):.*" "$1" $labels.instance }} {{ reReplaceAll "(?P<h>[^.]+)\\.(.*)" "${h}x $2 $1x $$ $9 $" "a.b" }}
{{ reReplaceAll "a*" "-" "baac" }} {{ reReplaceAll "" "-" "aü" }} {{ reReplaceAll "\\b" "|" "ab cd" }}
{{ reReplaceAll "a.*?b|c{2,3}|d{2}|e{1,}|f??" "<$0>" "a1b2b cccc ddd ee f" }} {{ reReplaceAll "^a|b$" "" "aabb" }}
{{ reReplaceAll "[[:digit:]]+|[]&&[]|\\Q.*\\E|\\x41|\\x{42}" "_" "12]&[.*ABC" }} {{ reReplaceAll `\w` "." "aüb" }}
{{ reReplaceAll "(a|ab)(c|bcd)?(?:x|(y))*" "[$1,$2,$3]" "abcdxyx" }} {{ reReplaceAll "(a*)*b" "<$1>" "aab" }}
{{ reReplaceAll `\p{Lu}|\p{Greek}+` "<$0>" "aÜb ωφ" }} {{ match `^\pL+$` "Zürich" }} {{ reReplaceAll "(?U)a+" "_" "aa"}}
{{ reReplaceAll "a(a*)+." "<$0,$1>" "aab" }} {{ reReplaceAll "a{2,}" "_" "a aa aaa" }}
{{ reReplaceAll "(?s:a.)b.|(?m)^x$" "_" "a\nbc a\nb\nx\n" }} {{ reReplaceAll "{a}|a{,2}" "_" "{a} a{,2} aa" }}
""".strip().splitlines()
FAILING_TEMPLATES = r"""
{{ query "none" | first }}
{{ .Missing }}
{{ $value.Field }}
{{ $labels.job | humanize }}
{{ $value | toUpper }}
{{ toUpper "a" "b" }}
{{ $labels.job "argument" }}
{{ eq $labels.job 1 }}
{{ lt true false }}
{{ len 1 }}
{{ slice "abc" 2 9 }}
{{ index (query "up") 2 }}
{{ range $value }}{{ end }}
{{ template "missing" }}
{{ $x = 1 }}
{{ and }}
{{ (toTime 0).Add 1e30 }}
{{ match "(" "" }}
{{ match "a)" "" }}
{{ match "[a" "" }}
{{ match "a**" "" }}
{{ match "(?=a)" "" }}
{{ match "(a)\\1" "" }}
{{ parseDuration "soon" }}
{{ toTime 1e30 }}
{{ query "up{" }}
""".strip().splitlines()


def query(expression):
    if expression == "up{":
        raise BadExpression("unexpected end of input")
    return {"up": UP, "up{job='a'}": UP[1:], "none": []}[expression]


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory):
    """Return the expansion of each template and number. promtool prints them because it expects no alert."""
    directory = tmp_path_factory.mktemp("promtool")
    cases = {text: (text, f"sum without () (probe) * 0 + {VALUE}") for text in TEMPLATES + FAILING_TEMPLATES}
    cases |= {number: (NUMBER_TEMPLATE, f"vector({number})") for number in NUMBERS}
    rules = [
        {"alert": "A", "expr": expression, "labels": {"case": str(index)}, "annotations": {"text": f"={text}"}}
        for index, (text, expression) in enumerate(cases.values())
    ]
    probe = ",".join(f"{name}={json.dumps(value)}" for name, value in LABELS.items())
    series = {f"probe{{{probe}}}": "1", 'up{job="b"}': "0", 'up{job="a"}': "1"}
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "alert_rule_test": [{"eval_time": "0s", "alertname": "A"}],
        **EXTERNAL,
    }
    (directory / "rules.json").write_text(json.dumps({"groups": [{"name": "g", "rules": rules}]}))
    (directory / "test.json").write_text(json.dumps({"rule_files": ["rules.json"], "tests": [test]}))
    command = [require_program("promtool"), "test", "rules", directory / "test.json"]
    output = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8").stdout
    texts = dict(re.findall(r'case="(\d+)".*\n\s*Annotations:\{text=(".*")\}', output))
    assert len(texts) == len(cases), output
    return {case: ast.literal_eval(texts[str(index)]).removeprefix("=") for index, case in enumerate(cases)}


def expand(text, value=VALUE):
    return expand_rule_template(text, LABELS, value, query=query, **EXTERNAL)


@pytest.mark.parametrize("text", TEMPLATES, ids=range(len(TEMPLATES)))
def test_expansion_equals_that_of_prometheus(prometheus, text):
    assert expand(text) == prometheus[text]


@pytest.mark.parametrize("number", NUMBERS)
def test_numbers_are_written_as_in_prometheus(prometheus, number):
    assert expand(NUMBER_TEMPLATE, float(number)) == prometheus[number]


@pytest.mark.parametrize("text", FAILING_TEMPLATES)
def test_template_fails_as_in_prometheus(prometheus, text):
    assert prometheus[text].startswith("<error expanding template")
    check_rule_template(text)
    with pytest.raises(TemplateError, match=r"^template line 1, column \d+: "):
        expand(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{{ gt $value 1 }} {{ eq 1.0 1 }}", "true true"),
        ('{{ with "" }}a{{ else with "b" }}{{ . }}{{ end }}{{ range 3 }}{{ . }}{{ end }}', "b012"),
        (
            '{{ toDuration 90.5 }} {{ urlQueryEscape "a b" }} {{ now | toTime }}',
            "1m30.5s a+b 1970-01-01 00:01:00 +0000 UTC",
        ),
    ],
)
def test_additions_to_prometheus_2_work(text, expected):
    assert expand_rule_template(text, {}, math.pi, now=60_000) == expected


def test_unknown_function_is_rejected_with_name_and_position():
    with pytest.raises(TemplateError, match='line 2, column 15: the function "humanise" is unknown'):
        check_rule_template("first line\n  {{ $value | humanise }}")


def test_functions_return_the_external_url():
    # promtool crashes on these.
    assert expand("{{ externalURL }} {{ pathPrefix }}") == "http://127.0.0.1:9090/base /base"


def test_query_fails_without_a_source():
    with pytest.raises(TemplateError, match="queries are not available"):
        expand_rule_template('{{ query "up" }}', {}, 1)


@pytest.mark.parametrize(
    "text", ["{{ .fields }}", "{{ $value.real }}", "{{ $labels.job.upper }}", "{{ (toTime 1).zone }}"]
)
def test_python_attributes_are_not_reachable(text):
    with pytest.raises(TemplateError, match="has no field"):
        expand(text)
    assert expand("{{ $labels.__class__ }}{{ $labels.items }}") == ""


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', "nested more than 100"),
        ("{{ " + "(" * 1000 + "1" + ")" * 1000 + " }}", "nested more than 50"),
        ("{{ if 1 }}" * 1000 + "{{ end }}" * 1000, "nested more than 50"),
        ("{{ $labels" + ".a" * 5000 + " }}", "nested too deeply"),
        ("{{ range 1000 }}" + "x" * 100 + "{{ end }}", "more than 65536 characters"),
        ("{{ range 1000000000 }}{{ end }}", "too many steps"),
        ('{{ $x := "x" }}{{ range 64 }}{{ $x = print $x $x }}{{ end }}', "too many steps"),
        ("{{ $x := 1 }}{{ range 2000 }}{{ $x = args $x }}{{ end }}{{ $x }}", "nested too deeply"),
        ('{{ printf "%9999999999d" 1 }}', "too many steps"),
        ('{{ range 101 }}{{ $x := query "up" }}{{ end }}', "too many steps"),
        ('{{ match "(a{999}){999}" "" }}', "invalid repetition size"),
        ('{{ reReplaceAll "a*b|a" "" "' + "a" * 8000 + '" }}', "too many steps"),
    ],
    ids=range(12),
)
def test_work_and_output_are_limited(text, problem):
    with pytest.raises(TemplateError, match=problem):
        expand(text)


def test_regular_expression_does_not_take_exponential_time():
    assert expand('{{ match "^(a+)+$" "' + "a" * 200 + 'b" }}') == "false"


def test_duration_can_be_negative():
    assert expand_rule_template('{{ parseDuration "-1h5s" }} {{ parseDuration "-0s" }}', {}, 0) == "-3605 0"


def test_working_templates_have_problems_only_in_operands_that_are_skipped():
    [problem] = [problem for text in TEMPLATES for problem in find_rule_template_problems(text, lambda _: [])]
    assert problem.endswith("a value of type map has no index of type int")

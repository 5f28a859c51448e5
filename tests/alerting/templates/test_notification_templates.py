"""Templates of notifications expand as in Alertmanager, and the defaults say what happened."""

import json
import subprocess
from dataclasses import replace

import pytest
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.templates import NotificationTemplates, TemplateError, notification_data

from tests.support.programs import require_program

URL = "http://127.0.0.1:8080"
START = 1_700_000_000_250
FIRING = Alert(
    labels={"alertname": "ErrorsHigh", "Zone": "eu", "service": "ledger", "severity": "critical"},
    annotations={"summary": "<b>5 % & 'more'</b>", "runbook": "javascript:alert(1)"},
    state="firing",
    severity="critical",
    active_at=START - 60_000,
    fired_at=START,
    generator_url=f"{URL}/graph?a=1&b=x y",
    incident="8f3c1a",
)
RESOLVED = replace(
    FIRING,
    labels={**FIRING.labels, "service": "payment"},
    annotations={"runbook": "javascript:alert(1)"},
    state="resolved",
    resolved_at=START + 330_000,
    resolution="recovered",
    generator_url="",
)
NOTIFICATION = Notification(
    id="1",
    receiver="team shop",
    group_key="{}",
    reason="changed",
    created_at=START,
    alerts=(FIRING, RESOLVED),
    group_labels={"incident": "8f3c1a"},
    title="ledger fails",
    cause="Likely cause: ledger",
)

DEFINITIONS = '{{ define "names" }}{{ range . }}{{ .Labels.service }};{{ end }}{{ end }}'
TEXT_TEMPLATES = r"""
{{ .Receiver | urlquery }} {{ .Status | toUpper }} {{ .ExternalURL }} {{ len .Alerts }} {{ .Alerts.Firing | len }}
{{ template "names" .Alerts.Firing }} {{ template "names" .Alerts.Resolved }} {{ template "names" (slice .Alerts 1) }}
{{ range $name, $value := .CommonAnnotations }}{{ $name }}={{ $value }}{{ end }} [{{ .CommonLabels.service }}]
{{ .CommonLabels.Names }} {{ .CommonLabels.Values | join "," }} {{ .CommonLabels.SortedPairs.Names }}
{{ range .CommonLabels.SortedPairs }}{{ .Name }}={{ .Value }} {{ end }}{{ .GroupLabels.SortedPairs.Values }}
{{ with .CommonLabels.Remove .GroupLabels.Names }}{{ .Values }}{{ end }}
{{ (stringSlice "Zone" | .CommonLabels.Remove).Names }}
{{ range $i, $alert := .Alerts }}{{ $i }} {{ .Status }} {{ .StartsAt }} {{ .EndsAt }} {{ .GeneratorURL }}{{ end }}
{{ range .Alerts }}{{ (.StartsAt.Add 28800e9).Format "2006-01-02 15:04:05" }} {{ .EndsAt.IsZero }} {{ end }}
{{ range .Alerts }}{{ .EndsAt.Sub .StartsAt }} {{ .StartsAt.UTC.Unix }} {{ .Fingerprint }} {{ end }}
{{ (index .Alerts 0).Annotations.summary | reReplaceAll "<.*?>" "" }} {{ match "^f" .Status }} {{ title "a b-c" }}
{{ $t := (index .Alerts 0).StartsAt }}{{ $t.Round 60e9 }} {{ $t.Round 5e8 }} {{ $t.Round -1 }} {{ $t.AddDate 1 -9 17 }}
{{ $t.YearDay }} {{ $t.Nanosecond }} {{ $t.UnixMicro }} {{ $t.IsDST }} {{ $t.In $t.Location }} {{ $t.Location }}
{{ printf "%02d %s %d" $t.Month $t.Month $t.Weekday }} {{ $t.Weekday.String }} {{ eq $t.Weekday 2 }} {{ $t.GoString }}
{{ printf "%s %s %s" $t.MarshalText $t.MarshalJSON ($t.AppendFormat nil "__2 -07:00:00") }} {{ $t.MarshalBinary }}
{{ $d := $t.Sub ($t.Add 1500) }}{{ $d.Abs }} {{ $d.Microseconds }} {{ $d.Milliseconds }}
{{ if gt (len .Alerts.Firing) 0 -}} firing {{- end }} {{ index .CommonLabels "Zone" }}
""".strip().splitlines()
HTML_TEMPLATES = r"""
{{ range .Alerts }}<p title="{{ .Annotations.summary }}">{{ .Annotations.summary }}</p>{{ end }}
{{ range .Alerts }}{{ .Annotations.summary | safeHtml }} {{ .Annotations.summary | html }}{{ end }}
{{ range .Alerts }}<a href="{{ .GeneratorURL }}">a</a> <a HREF='{{ .Annotations.runbook }}'>b</a>{{ end }}
<a href="{{ .ExternalURL }}/{{ .Receiver }}?r={{ .Receiver }}&s={{ "a&b" | urlquery }}">{{ .Receiver }}</a>
<p title={{ .Receiver }}>a</p> <p title="a > b" class={{ .Receiver }}>b</p> 1 < 2 {{ .Receiver }}
<a title="x > y" href="{{ .CommonAnnotations.runbook }}">a</a> <p title="{{ "a\"b" | html }}">
""".strip().splitlines()


def render(text, html=False, **changes):
    data = notification_data(replace(NOTIFICATION, **changes), URL)
    return NotificationTemplates([DEFINITIONS]).render(text, data, html=html)


def default(name, **changes):
    return render(f'{{{{ template "{name}" . }}}}', html=name.endswith("html"), **changes)


def alertmanager_data():
    def alert(alert, ends_at):
        return {
            "status": alert.state,
            "labels": alert.routed_labels,
            "annotations": alert.annotations,
            "startsAt": "2023-11-14T22:13:20.25Z",
            "endsAt": ends_at,
            "generatorURL": alert.generator_url,
            "fingerprint": alert.key,
        }

    return {
        "receiver": "team shop",
        "status": "firing",
        "alerts": [alert(FIRING, "0001-01-01T00:00:00Z"), alert(RESOLVED, "2023-11-14T22:18:50.25Z")],
        "groupLabels": {"incident": "8f3c1a"},
        "commonLabels": {"alertname": "ErrorsHigh", "Zone": "eu", "severity": "critical", "incident": "8f3c1a"},
        "commonAnnotations": {"runbook": "javascript:alert(1)"},
        "externalURL": URL,
    }


@pytest.mark.parametrize(("kind", "templates"), [("text", TEXT_TEMPLATES), ("html", HTML_TEMPLATES)])
def test_expansion_equals_that_of_alertmanager(tmp_path, kind, templates):
    (tmp_path / "data.json").write_text(json.dumps(alertmanager_data()))
    (tmp_path / "user.tmpl").write_text(DEFINITIONS)
    text = "\n".join(templates)
    options = {"glob": tmp_path / "user.tmpl", "data": tmp_path / "data.json", "type": kind, "text": text}
    command = [require_program("amtool"), "template", "render", *(f"--template.{k}={v}" for k, v in options.items())]
    expected = subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout
    # Go also escapes a < that starts no tag.
    assert render(text, html=kind == "html").splitlines() == expected.replace("1 &lt; 2", "1 < 2").splitlines()


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('{{ .StartsAt | tz "Asia/Kolkata" | date "15:04 MST Z07:00" }}', "03:43 IST +05:30"),
        ('{{ .EndsAt | tz "America/New_York" | date "2006-01-02" }}', "0000-12-31"),
        ('{{ ((tz "Europe/Oslo" .StartsAt).AddDate 0 6 0).Format "Jan 15:04 MST" }}', "May 23:13 CEST"),
        ('{{ .StartsAt.Compare now }} {{ eq .StartsAt.Weekday "Tuesday" }}', "-1 true"),
        ('{{ base64encode "ü??>" }} {{ base64decode "w7w_Pz4=" }}', "w7w_Pz4= ü??>"),
        ('{{ toDate "2 Jan 06 3:04:05PM Z07" "9 feb 99 1:02:03.5PM -03" }}', "1999-02-09 13:02:03.5 -0300 -0300"),
        ('{{ $t := toDate "2006" "1970" }}{{ addDuration "90m" $t }} {{ $t | addDuration "-1.5s" }}', "5400000 -1500"),
        ('{{ (toDate "2006-01-02" "2023-02-29").IsZero }} {{ (mustToDate "15h" "7h").Hour }}', "true 7"),
        ("{{ gt (since .StartsAt).Hours 24.0 }} {{ now.After .StartsAt }}", "true true"),
        ("{{ (.StartsAt.Add 90e9).Sub .StartsAt | humanizeDuration }}", "1m 30s"),
        ('{{ trimSpace " a " }} {{ title "HIGH load_avg" }} {{ urlUnescape "a+%26" }}', "a High Load_avg a &"),
        ('{{ dict "b" (append (list 1) "ü") "a" .StartsAt | toJson }}', '{"a":"2023-11-14T22:13:20.25Z","b":[1,"ü"]}'),
    ],
)
def test_functions_of_later_alertmanagers_work(text, expected):
    assert render(f"{{{{ range .Alerts.Firing }}}}{text}{{{{ end }}}}") == expected


def test_working_templates_have_no_problems():
    assert NotificationTemplates([DEFINITIONS]).find_problems("".join(TEXT_TEMPLATES + HTML_TEMPLATES)) == []


def test_unknown_time_zone_is_an_error():
    with pytest.raises(TemplateError, match="the time zone 'Europe/Atlantis' is unknown"):
        render('{{ now | tz "Europe/Atlantis" }}')


def test_user_definition_replaces_a_default_only_for_that_user():
    data, text = notification_data(NOTIFICATION, URL), '{{ template "slack.default.title" . }}'
    assert NotificationTemplates(['{{ define "__subject" }}mine{{ end }}']).render(text, data) == "mine"
    assert NotificationTemplates().render(text, data) == "[FIRING:1] ledger fails"


def test_check_finds_missing_definitions_and_functions():
    templates = NotificationTemplates(['{{ define "a" }}{{ template "a" }}{{ template "b" }}{{ end }}'])
    templates.check('{{ define "b" }}{{ end }}{{ template "a" }}')
    with pytest.raises(TemplateError, match='the template "b" is not defined'):
        templates.check('{{ template "a" }}')
    with pytest.raises(TemplateError, match='column 21: the function "query" is unknown'):
        NotificationTemplates(['{{ define "a" }} {{ query "up" }}{{ end }}'])


def test_default_chat_message_has_the_output_of_a_failed_job():
    annotations = {"summary": "Heartbeat backup is down", "description": "exit code 1: copying\ndisk full"}
    alert = replace(FIRING, labels={"alertname": "CheckDown"}, annotations=annotations)
    assert "backup is down\nexit code 1: copying\ndisk full" in default("slack.default.text", alerts=(alert,))


def test_default_chat_message_leads_with_the_cause():
    assert default("slack.default.text").splitlines() == [
        "Likely cause: ledger",
        "• ErrorsHigh (critical, firing since Nov 14 22:13 UTC): <b>5 % & 'more'</b> [Zone=eu, service=ledger]",
        "• ErrorsHigh (resolved, Nov 14 22:13 to Nov 14 22:18 UTC) [Zone=eu, service=payment]",
    ]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"reason": "escalated", "omitted_alerts": 3}, "[ESCALATED:1+] ledger fails"),
        ({"alerts": (RESOLVED,)}, "[RESOLVED] ledger fails"),
        ({"title": "", "group_labels": {"Zone": "eu"}}, "[FIRING:1] ErrorsHigh (eu)"),
        ({"title": "", "alerts": (FIRING, replace(FIRING, labels={}))}, "[FIRING:2] ErrorsHigh and others"),
        ({"title": "", "alerts": ()}, "[RESOLVED]"),
    ],
)
def test_default_subject_names_state_and_topic(changes, expected):
    assert default("email.default.subject", **changes) == expected


@pytest.mark.parametrize("name", ["discord.default.message", "email.default.text", "email.default.html"])
@pytest.mark.parametrize(
    ("changes", "phrase"),
    [
        ({"omitted_alerts": 7}, "not listed here: 7"),
        ({"reason": "escalated"}, "Escalated"),
        ({"reason": "flapping"}, "Flapping"),
        ({"reason": "past"}, "Already past"),
        ({"alerts": (replace(FIRING, is_flapping=True),)}, ", flapping"),
        ({"alerts": (replace(RESOLVED, resolution="no data"),)}, "there is no data"),
        ({"alerts": (replace(RESOLVED, resolution="rule deleted"),)}, "its rule was deleted"),
    ],
)
def test_default_texts_mention_special_cases(name, changes, phrase):
    assert phrase in default(name, **changes)
    assert phrase not in default(name)


def test_default_email_escapes_values():
    html = default("email.default.html", title="<i>", alerts=(replace(FIRING, generator_url="javascript:x"),))
    assert "&lt;b&gt;5 % &amp; &#39;more&#39;" in html
    assert "<i>" not in html
    assert 'href="javascript' not in html
    assert f'href="{URL}/incidents/8f3c1a"' in html


@pytest.mark.slow
@pytest.mark.parametrize("name", ["email.default.html", "email.default.text"])
def test_limits_grow_with_the_size_of_alerts(name):
    labels = {f"label_{index}": "x" * 40 for index in range(30)}
    alert = replace(FIRING, labels=FIRING.labels | labels, annotations={"description": "<" * 30_000})
    assert default(name, alerts=(alert,) * 100).count("ErrorsHigh") == 100


@pytest.mark.slow
def test_steps_are_linear_in_the_number_of_alerts():
    text = "{{ range $i, $_ := .Alerts }}{{ len $.Alerts.Firing }} {{ (index $.Alerts $i).Status }},{{ end }}"
    assert render(text, alerts=(FIRING,) * 20_000) == "20000 firing," * 20_000


def test_json_has_the_names_of_alertmanager():
    document = json.loads(render("{{ toJson . }}", alertmanager_reason="first notification"))
    expected = alertmanager_data() | {"notification_reason": "first notification", "routeLabels": {}}
    assert document["alerts"][0].items() >= expected.pop("alerts")[0].items()
    assert document.items() >= expected.items()
    assert render("{{ toJson .GroupLabels.SortedPairs }}") == '[{"Name":"incident","Value":"8f3c1a"}]'


def test_labels_are_written_as_pairs():
    text = '{{ .GroupLabels }}; {{ .GroupLabels.SortedPairs }}; {{ .GroupLabels.Values.Join ":" }}'
    assert render(text, group_labels={"a": "1", "alertname": "2"}) == "alertname=2, a=1; alertname=2, a=1; 2:1"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('<{{ .a }}> {{ eq .a "Q&Ä" }} {{ len .a }} {{ urlquery .a }}', "<«Q&Ä»> «true» «4» «Q»%«26»%«C3»%«84»"),
        ("{{ safeHtml .a }} {{ safeUrl .a }} {{ print (safeHtml .a) .b }}", "Q&Ä Q&Ä Q&Ä«ß»"),
        ('{{ $all := "<!here>" }}{{ $all }} {{ or .missing $all }} {{ or .b $all }}', "<!here> <!here> «ß»"),
        ('{{ printf "<%s|%s> %.1f" .a "*b*" 1.5 }} {{ printf .a }}', "<«Q&Ä»|*b*> «1.5» «Q&Ä»"),
        ('{{ reReplaceAll "(Ä)(x)?" "<@$1$2>" .a }} {{ reReplaceAll "x" .b "<x>" }}', "«Q&»<@«Ä»> <«ß»>"),
        ('<@{{ join "> <@" .Values }}> {{ .Names.Join "*" }}', "<@«Q&Ä»> <@«ß»> «a»*«b»"),
        ('{{ print " <" .b "> " | toUpper | trimSpace }} {{ slice (print "<<" .b ">") 1 4 }}', "<«SS»> <«ß»"),
        ('{{ html .a }} {{ index (dict "ß" "<@U1>") .b }}', "«Q»&amp;«Ä» <@U1>"),
        ('{{ (index $.Alerts 0).StartsAt | date "2006-01" }}', "«2023-11»"),
        ('{{ routeLabels "mention" }} {{ $.RouteLabels.mention }}', "<@«ß»> <@«ß»>"),
    ],
)
def test_only_data_is_escaped_and_only_when_it_is_written(text, expected):
    templates = NotificationTemplates()
    data = notification_data(replace(NOTIFICATION, group_labels={"a": "Q&Ä", "b": "ß"}), URL)
    data = templates.with_route_labels(data, {"mention": "<@{{ .GroupLabels.b }}>"})
    assert templates.render("{{ with .GroupLabels }}" + text + "{{ end }}", data, escape="«{}»".format) == expected


def test_character_that_the_template_escapes_gets_no_second_backslash():
    data = notification_data(replace(NOTIFICATION, title="a_b.c"), URL)
    text, backslashes = r"{{ reReplaceAll `_` `\$0` .Title }}", str.maketrans({"_": r"\_", ".": r"\."})
    assert NotificationTemplates().render(text, data, escape=lambda value: value.translate(backslashes)) == r"a\_b\.c"


def test_route_labels_refer_to_each_other_and_are_expanded_once():
    templates, data = NotificationTemplates(), notification_data(replace(NOTIFICATION, title="{{ 1 }}"), URL)
    data = templates.with_route_labels(data, {"a": '{{ routeLabels "b" }}!{{ routeLabels "c" }}', "b": "{{ .Title }}"})
    assert templates.render('{{ .RouteLabels }} {{ routeLabels "b" }}', data) == "a={{ 1 }}!, b={{ 1 }} {{ 1 }}"
    with pytest.raises(TemplateError, match="cycle: a -> b -> a"):
        templates.with_route_labels(data, {"a": '{{ routeLabels "b" }}', "b": '{{ routeLabels "a" }}'})

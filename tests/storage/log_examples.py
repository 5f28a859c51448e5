"""Log records as libraries write them, with the columns that they must get."""

import json
from functools import partial

from tests.support import logs
from tests.support.clock import NOW
from tests.support.logs import DEBUG, ERROR, FATAL, INFO, TRACE, WARN
from tests.support.shortening import LIMIT, shortened

TRACE_ID, SPAN_ID, OTHER_TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7", "ab" * 16
IDS = {"trace_id": TRACE_ID, "span_id": SPAN_ID}
NO_IDS = {"trace_id": "0" * 32, "span_id": "0" * 16}
IMPLAUSIBLE_TIME, NO_TIME, DERIVED_SEVERITY, CUT, STRUCTURED, DERIVED_ID, EXCEPTION, INVALID_ID = (
    1 << bit for bit in range(8)
)

PYTHON_STACK = 'Traceback (most recent call last):\n  File "app.py", line 3, in <module>\nKeyError: 7'
JAVA_STACK = "java.io.IOException: closed\n\tat shop.Cart.load(Cart.java:41) ~[shop.jar:1.0]\n"
NODE_STACK = "TypeError: x is not a function\n    at /app/cart.js:4:11"
DOTNET_STACK = "System.TimeoutException: late\r\n   at Shop.Cart.Load() in Cart.cs:line 9"

record = partial(logs.record, at=NOW)


def line(members):
    return json.dumps(members, separators=(",", ":"))


LOGFMT = f'level=info msg="a \\"b\\" c=d" http.status=502 user=u1 zip=007 traceID="{TRACE_ID}"'
INNER_LINE = line({"level": "error", "msg": "failed", "trace_id": TRACE_ID, "order": 7})
DOCKER_LINE = line({"log": INNER_LINE + "\n", "stream": "stderr"})
RUNTIME_MEMBERS = {"time": "2026-01-05T10:00:00.123456789+01:00", "stream": "stderr", "logtag": "F"}
RUNTIME_PREFIX = " ".join([*RUNTIME_MEMBERS.values(), ""])
DEEP = {"a": {"b": {"c": {"d": {"e": {"f": {"g": {"h": 1}}}, "x": "y"}}}, "z": True}, "n": 2}
DEEP_MEMBERS = {"a.b.c.d.e.f.g.h": "1", "a.b.c.d.x": "y", "a.z": "true", "n": "2"}

EXAMPLES = {
    "pino": (
        record(line({"level": 40, "pid": 7, "req": {"url": "/a", "headers": {"host": "x"}}, **IDS, "msg": "slow"})),
        {
            **IDS,
            "body": "slow",
            "severity": WARN,
            "attributes": {"pid": "7", "req.url": "/a", "req.headers.host": "x"},
            "attribute_types": "iss",
            "message_key": "msg",
            "level_key": "level",
            "marks": DERIVED_SEVERITY | STRUCTURED | DERIVED_ID,
        },
    ),
    "pino with an error": (
        record(line({"level": 50, "err": {"type": "TypeError", "stack": NODE_STACK}, "msg": "failed"})),
        {
            "attributes": {"err.type": "TypeError", "exception.stacktrace": NODE_STACK},
            "marks": DERIVED_SEVERITY | STRUCTURED | EXCEPTION,
        },
    ),
    "structlog": (
        record(json.dumps({"user": "Zoë", "event": "signed in", "level": "critical", "exception": PYTHON_STACK})),
        {"body": "signed in", "severity": FATAL, "attributes": {"user": "Zoë", "exception.stacktrace": PYTHON_STACK}},
    ),
    "zap": (
        record(
            line({"level": "dpanic", "ts": 1700000000.25, "msg": "no cart", "ok": False, "cart": None, **IDS}) + "\n"
        ),
        {
            **IDS,
            "severity": FATAL,
            "severity_text": "dpanic",
            "attributes": {"ts": "1700000000.25", "ok": "false", "cart": ""},
            "attribute_types": "dbn",
        },
    ),
    "logback with the logstash encoder": (
        record(line({"message": "lost", "level": "ERROR", "stack_trace": JAVA_STACK, "traceId": TRACE_ID})),
        {"body": "lost", "severity": ERROR, "trace_id": TRACE_ID, "attributes": {"exception.stacktrace": JAVA_STACK}},
    ),
    "logback with its own encoder": (
        record(line({"level": "DEBUG", "mdc": IDS, "message": "got {}", "formattedMessage": "got 3"})),
        {**IDS, "body": "got 3", "severity": DEBUG, "attributes": {"message": "got {}"}},
    ),
    "elastic common schema": (
        record(line({"log": {"level": "warn"}, "message": "m", "trace.id": TRACE_ID, "span": {"id": SPAN_ID}})),
        {**IDS, "severity": WARN, "attributes": {}},
    ),
    "serilog, compact": (
        record(line({"@t": "2026-01-01T00:00:00Z", "@mt": "Paid {N}", "@tr": TRACE_ID, "@sp": SPAN_ID, "N": 2})),
        {**IDS, "body": "Paid {N}", "severity": INFO, "attributes": {"@t": "2026-01-01T00:00:00Z", "N": "2"}},
    ),
    "serilog, compact with an error": (
        record(line({"@t": "t", "@m": "Late", "@l": "Error", "@x": DOTNET_STACK})),
        {"body": "Late", "severity": ERROR, "attributes": {"@t": "t", "exception.stacktrace": DOTNET_STACK}},
    ),
    "serilog, JSON": (
        record(line({"Level": "Verbose", "MessageTemplate": "Hi {A}", "TraceId": TRACE_ID, "Properties": {"A": 1}})),
        {"body": "Hi {A}", "severity": TRACE, "trace_id": TRACE_ID, "attributes": {"Properties.A": "1"}},
    ),
    "serilog, text": (record("[12:00:01 WRN] Disk is full"), {"severity": WARN, "marks": DERIVED_SEVERITY}),
    "colors": (
        record(f"\x1b[1;31mERROR\x1b[0m \x1b[Kfailed \x1b[36mtrace_id=\x1b[0m{TRACE_ID}"),
        {"body": f"ERROR failed trace_id={TRACE_ID}", "severity": ERROR, "trace_id": TRACE_ID},
    ),
    "colors in JSON": (
        record(line({"msg": "\x1b[32mok\x1b[0m", "a": "\x1b[0m1"})),
        {"body": "ok", "attributes": {"a": "1"}},
    ),
    "link": (record("see \x1b]8;;http://a/\x1b\\this\x1b]8;;\x07 page"), {"body": "see this page"}),
    "colors in a map": (record({"msg": "\x1b[38:5:2mok"}), {"body": "ok"}),
    "logfmt": (
        record(LOGFMT, attributes={"user": "sent"}),
        {
            "body": LOGFMT,
            "severity_text": "info",
            "trace_id": TRACE_ID,
            "attributes": {
                "user": "sent",
                "level": "info",
                "msg": 'a "b" c=d',
                "http.status": "502",
                "zip": "007",
                "traceID": TRACE_ID,
            },
            "attribute_types": "sssiss",
            "first_member": 1,
            "level_key": "",
            "marks": DERIVED_SEVERITY | DERIVED_ID,
        },
    ),
    "pairs in prose": (
        record('paid (order=7), user=\'a b\' list=[1]; "x y=1" /p?q=1 dGVzdA== path="C:\\x"\nnext=1'),
        {"attributes": {"order": "7", "user": "a b", "list": "[1]", "path": "C:\\x"}},
    ),
    "members win over pairs": (record(line({"level": "error", "msg": "level=info a=1"})), {"attributes": {"a": "1"}}),
    "pairs are no exception": (record("typed exception.type=Forged"), {"marks": 0}),
    **{
        f"JSON within {wrapper}": (
            record(body, attributes={"a": 1}),
            {"body": "failed", "severity": ERROR, "trace_id": TRACE_ID, "message_key": "msg", "level_key": "level"}
            | {"attributes": {"a": "1", **members, "order": "7"}, "first_member": 1 + len(members)},
        )
        for wrapper, (body, members) in {
            "Docker": (DOCKER_LINE, {"stream": "stderr"}),
            "containerd": (RUNTIME_PREFIX + INNER_LINE, RUNTIME_MEMBERS),
            "Fluent Bit": ({"log": INNER_LINE, "k8s": {"labels": {"app": "x"}}}, {"k8s.labels.app": "x"}),
            "Fluent Bit and Docker": ({"tag": "t", "log": DOCKER_LINE}, {"tag": "t", "stream": "stderr"}),
            "Fluent Bit and containerd": ({"log": RUNTIME_PREFIX + INNER_LINE}, RUNTIME_MEMBERS),
            "Vector": ({"message": INNER_LINE, "stream": "stderr"}, {"stream": "stderr"}),
            "the journal": (line({"PRIORITY": "6", "MESSAGE": INNER_LINE}), {"PRIORITY": "6"}),
        }.items()
    },
    "text within Docker": (
        record(line({"log": "\x1b[33mWARN\x1b[0m slow ms=7\r\n", "stream": "stdout"})),
        {
            "body": "WARN slow ms=7",
            "attributes": {"stream": "stdout", "ms": "7"},
            "message_key": "log",
            "marks": DERIVED_SEVERITY,
        },
    ),
    "members of the line win over those of a wrapper": (
        record(line({"log": line({"msg": "time=3ms", "stream": "orders"}), "stream": "stdout", "time": "t"})),
        {"attributes": {"wrapper.stream": "stdout", "wrapper.time": "t", "stream": "orders", "time": "3ms"}},
    ),
    "member of a wrapper whose key is the prefix": (
        record(line({"log": "ready", "stream": "stdout", "wrapper.": "a"})),
        {"attributes": {"stream": "stdout", "wrapper.": "a"}},
    ),
    "pair whose key is the prefix for wrappers": (
        record(line({"log": "ready wrapper.=a", "stream": "stdout"})),
        {"attributes": {"stream": "stdout", "wrapper.": "a"}},
    ),
    "log of an application": (
        record(line({"level": "error", "log": "late", "user": "u1"})),
        {"body": "late", "first_member": 0, "marks": DERIVED_SEVERITY | STRUCTURED},
    ),
    "pairs do not hide the resource": (record("service.name=other a=1"), {"attributes": {"a": "1"}}),
    "log beside a message": (record(line({"log": "audit", "msg": "m"})), {"body": "m", "attributes": {"log": "audit"}}),
    **{
        f"deep {name}": (example, {"attributes": DEEP_MEMBERS})
        for name, example in {
            "JSON": record(line(DEEP)),
            "map": record(DEEP),
            "attribute": record(attributes=DEEP),
        }.items()
    },
    "JSON beyond eight levels": (
        record('{"a":' * 9 + "1" + "}" * 9),
        {"attributes": {"a.a.a.a.a.a.a.a": '{"a":1}'}, "attribute_types": "j"},
    ),
    "too many deep members stay one value": (
        record(line({"msg": "m", "a": {"b": {"c": dict.fromkeys(range(1025), 0)}}})),
        {"attributes": {"a.b.c": line(dict.fromkeys(range(1025), 0))}, "marks": STRUCTURED},
    ),
    "too many deep members of a map stay one value": (
        record({"msg": "m", "a": {"b": {"c": {str(n): 0 for n in range(1025)}}}}),
        {"attribute_types": "k", "marks": STRUCTURED},
    ),
    "python, text": (
        record(f"2026-01-01 10:00:00,123 ERROR [app] [trace_id={TRACE_ID} span_id={SPAN_ID}] - no INFO"),
        {**IDS, "severity": ERROR, "severity_text": "ERROR", "marks": DERIVED_SEVERITY | DERIVED_ID},
    ),
    "ids and level in attributes stay there": (
        record("m", attributes={"otelTraceID": TRACE_ID.upper(), "level": 20}),
        {"trace_id": TRACE_ID, "severity": DEBUG, "attributes": {"otelTraceID": TRACE_ID.upper(), "level": "20"}},
    ),
    "sent values win": (
        record(
            line({"msg": "m", "level": "info", "a": 1, **IDS}),
            severity=ERROR + 1,
            attributes={"a": "sent"},
            trace_id=bytes.fromhex(OTHER_TRACE_ID),
            span_id=bytes.fromhex(SPAN_ID),
        ),
        {
            "severity": ERROR + 1,
            "trace_id": OTHER_TRACE_ID,
            "attributes": {"a": "sent", "a_extracted": "1", "level": "info", "trace_id": TRACE_ID},
            "marks": STRUCTURED,
        },
    ),
    "severity from its text": (record("ERROR", severity_text="Warning"), {"severity": WARN}),
    "unknown level": (record(line({"level": "loud"})), {"severity": 0, "attributes": {"level": "loud"}}),
    "no level in a map without a message": (record({"query": "x ERROR"}), {"severity": 0}),
    "invalid ids": (
        record(line({"trace_id": "0" * 32, "span_id": "xyz", "msg": f"trace_id={TRACE_ID}0"}), trace_id=b"short"),
        {**NO_IDS, "attributes": {"trace_id": "0" * 32, "span_id": "xyz"}, "marks": STRUCTURED | INVALID_ID},
    ),
    "JSON without a message": (
        record('{"a": [1, "x"], "b": {}, "id": 18446744073709551615}'),
        {
            "body": '{"a": [1, "x"], "b": {}, "id": 18446744073709551615}',
            "attributes": {"a": '[1,"x"]', "b": "{}", "id": "18446744073709551615"},
            "attribute_types": "jjs",
        },
    ),
    "message before event": (
        record(line({"event": "login", "message": "m"})),
        {"body": "m", "attributes": {"event": "login"}},
    ),
    "damaged JSON": (record('{"a":1,"msg":"m"'), {"body": '{"a":1,"msg":"m"', "attributes": {}, "marks": 0}),
    "map": (
        record({"message": "m", "level": "info", "http": {"status": 200, "tags": []}, **IDS}),
        {**IDS, "body": "m", "attributes": {"http.status": "200", "http.tags": ""}, "attribute_types": "ia"},
    ),
    "map without a message": (record({"a": 1.5, "b": {"c": "x"}, "d": [1]}), {"body": "a=1.5 b.c=x"}),
    "number": (record(-7), {"body": "-7"}),
    "bytes of text": (record(b'{"msg":"m"}'), {"body": "m"}),
    "other bytes": (record(b"\xff"), {"body": "", "attributes": {"body": "/w=="}, "attribute_types": "x"}),
    "array": (record([True]), {"body": "", "attribute_types": "a"}),
    "map in attributes": (
        record("m", attributes={"req": {"url": "/a", "retries": 2}, "n": 1}),
        {"attributes": {"req.url": "/a", "req.retries": "2", "n": "1"}},
    ),
    "exception in attributes": (record("m", attributes={"exception.type": "KeyError"}), {"marks": EXCEPTION}),
    **{
        f"stack trace of {language}": (record(f"failed\n{stack}"), {"marks": EXCEPTION | DERIVED_SEVERITY})
        for language, stack in {
            "Python": PYTHON_STACK,
            "Java": JAVA_STACK,
            "Node": NODE_STACK,
            "C#": DOTNET_STACK,
        }.items()
    },
    "no stack trace": (record("starts\n  at noon\nat home (maybe)"), {"marks": 0}),
    "long body": (record("x" + "é" * LIMIT), {"body": shortened("x" + "é" * LIMIT), "marks": CUT}),
    "long JSON": (
        record(line({"big": "x" * (LIMIT + 1), "msg": "m"})),
        {"body": "m", "attributes": {"big": shortened("x" * (LIMIT + 1))}, "marks": CUT | STRUCTURED},
    ),
    "many attributes": (
        record(
            {f"m{n}": n for n in range(30)}, attributes={f"a{n}": n for n in range(1000)}, dropped_attributes_count=1
        ),
        {"attribute_types": "i" * 1024, "dropped_attributes": 7, "marks": CUT | STRUCTURED},
    ),
}

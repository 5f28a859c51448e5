import gc
import json
import sys
from collections import Counter

import pytest
from spanhouse_instrumentation.profiling.attributes import describe
from spanhouse_instrumentation.profiling.interpreter import DelayDetector
from spanhouse_instrumentation.profiling.stacks import Frame, shorten
from spanhouse_instrumentation.profiling.tracker import Profile

PAGE, PAY = Frame("page", "app.py", 5, True), Frame("pay", "shop.py", 46, True)
PACKAGES = "/venv/site-packages"
STACKS = "spanhouse.profile.stacks"


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (["/home/al/app/shop/pay.py", json.__file__], ["f (shop/pay.py:1)", "~f (json/__init__.py:1)"]),
        (["/home/al/a;b\n.py"], ["f (a_b_.py:1)"]),
        ([f"{PACKAGES}/shop/a.py", f"{PACKAGES}/shopify/a.py"], ["f (shop/a.py:1)", "~f (shopify/a.py:1)"]),
        (["/a.py", f"{PACKAGES}/opentelemetry/a.py"], ["f (a.py:1)"]),
        (["<a>", "/b.py", "<c>", "<d>", "<e>"], ["f (b.py:1)", "~f (<c>:1)", "~f (<e>:1)"]),
        (["./shop/wsgi.py", "../al/wsgi.py"], ["f (shop/wsgi.py:1)", "f (wsgi.py:1)"]),
        (["/a.py"] * 30, ["f (a.py:1)"] * 16),
    ],
)
def test_stack_has_own_frames_and_the_library_call(files, expected, monkeypatch):
    monkeypatch.syspath_prepend("/home/al/app")
    positions = [(compile("", file, "exec"), 1) for file in files]

    assert [str(frame).replace("<module>", "f") for frame in shorten(positions, ("shop",))] == expected


def test_unusable_entries_of_the_import_path_are_skipped(tmp_path, monkeypatch):
    positions = [(compile("", "/srv/release/shop/pay.py", "exec"), 1)]
    with monkeypatch.context() as patch:
        patch.chdir(tmp_path)
        tmp_path.rmdir()
        patch.setattr(sys, "path", ["", None, b"/srv", "/srv/release"])
        [frame] = shorten(positions, ())

    assert frame.file == "shop/pay.py"


def test_attributes_name_the_own_function_with_the_most_time():
    comprehension = Frame("pay.<locals>.<listcomp>", "shop.py", 47, True)
    samples = Counter({(PAGE,): 50, (PAGE, PAY, Frame("get", "http.py", 9)): 40.2, (comprehension,): 30})

    assert describe(samples) == {
        "spanhouse.profile.function": "pay",
        "spanhouse.profile.location": "shop.py:46",
        "spanhouse.profile.function_ms": 70,
        STACKS: "page (app.py:5) 50\n"
        "page (app.py:5);pay (shop.py:46);~get (http.py:9) 40\n"
        "pay.<locals>.<listcomp> (shop.py:47) 30",
    }


@pytest.mark.parametrize(("limit", "count"), [(None, 9), (80, 3), (35, 2), (15, 1)])
def test_limits_keep_whole_lines_and_the_total_time(limit, count):
    text = describe(Counter({(PAGE, PAY._replace(line=line)): 10 for line in range(20)}), limit)[STACKS]

    lines = text.splitlines()
    assert len(text) <= (limit or 4096)
    assert len(lines) == count
    assert lines[-1].startswith("[other] ")
    assert sum(int(line.split()[-1]) for line in lines) == 200


def test_samples_share_the_elapsed_time_after_the_threshold():
    profile = Profile(None, threshold=0.1)

    profile.add([(PAGE,)], profile.start + 0.11)
    profile.add([(PAGE,), (PAY,)], profile.start + 0.51)

    assert profile.samples == pytest.approx({(PAGE,): 210, (PAY,): 200})


def test_late_round_names_a_full_collection():
    detector = DelayDetector()
    gc.collect()

    assert detector.explain(lateness=1).markers == (Frame("[garbage collection]"),)
    assert detector.explain(lateness=0).markers == ()

import pytest
from spanhouse_query.traces.stacks import MAX_STACKS_LENGTH, Stack, StackFrame, find_grown_function, parse_stacks

from tests.support.spans import MILLISECOND
from tests.support.stacks import BLOCKED, RETRY


def phrase(before, after, *, in_child_spans=False):
    function = find_grown_function(before, after, added_ns=500 * MILLISECOND, in_child_spans=in_child_spans)
    return function and function.phrase


def test_malformed_lines_and_frames_are_skipped():
    text = "f (a.py:1) -4\nf (a.py:1) nan\n\n?;~größe (C:\\Apps (x86)\\a.py:7);[new marker] 12\r\nf (a.py:1) ²"

    assert parse_stacks(text) == {Stack((StackFrame("größe", "C:\\Apps (x86)\\a.py", 7, True),), ("new marker",)): 12}


def test_size_is_limited():
    (deep_stack,) = parse_stacks("f (a.py:1);" * 1000 + "innermost (a.py:2) 5")
    cut_in_a_number = "[other] 1\n".ljust(MAX_STACKS_LENGTH - 3, "x") + " 12345"

    assert (len(deep_stack.frames), deep_stack.frames[-1].function) == (32, "innermost")
    assert parse_stacks("f (a.py:1) 1\n" * 100_000).total() == 32
    assert parse_stacks(cut_in_a_number).total() == 1


@pytest.mark.parametrize(
    ("stacks", "expected"),
    [
        (f"{RETRY} 400", "mostly in retry_payment (shop.py:46)"),
        ("f (a.py:1) 190\nf.<locals>.<genexpr> (a.py:2) 210", "mostly in f (a.py:2)"),
        ("f (a.py:1);<genexpr> (a.py:2) 400", "mostly in f (a.py:1)"),
        ("~run (lib.py:1);~read (lib.py:2) 400", "mostly in read (lib.py:2)"),
        (f"{BLOCKED} 400", "mostly while it waits for ask_legacy_host (shop.py:51), which blocks the event loop"),
        ("f (a.py:1);[garbage collection] 400", "mostly in f (a.py:1), while the garbage collector runs"),
        ("f (a.py:1) 200\nf (b.py:1) 200", None),
        ("f (a.py:1);[process stalled] 400", None),
        ("[other] 400", None),
        ("", None),
    ],
)
def test_function_needs_half_of_the_added_time(stacks, expected):
    assert phrase(["", ""], [stacks, stacks]) == expected


def test_function_that_was_always_slow_is_not_named_even_if_its_line_moved():
    assert phrase(["old (a.py:1) 650"] * 3, ["old (a.py:2) 650\nnew (a.py:9) 490"]) == "mostly in new (a.py:9)"


def test_turning_the_sampler_on_is_no_growth():
    assert phrase([""], ["old (a.py:2) 650\nnew (a.py:9) 490"]) is None


def test_spans_without_stacks_count_in_the_average():
    assert phrase([""], ["f (a.py:1) 400", "", ""]) is None


def test_late_sample_needs_a_second_span():
    assert phrase([""], ["f (a.py:1);[seen after a long call] 800", ""]) is None
    assert phrase([""], ["f (a.py:1);[seen after a long call] 400"] * 2) == "mostly in f (a.py:1)"


def test_time_in_child_spans_is_separate():
    after = ["load (a.py:1);[in a short child span] 400"]

    assert (phrase([""], after), phrase([""], after, in_child_spans=True)) == (None, "mostly from load (a.py:1)")

from __future__ import annotations

import pytest
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.patterns import (
    find_failures,
    find_queued_messages,
    find_repeated_calls,
    find_retries,
    is_sequential,
)

from tests.query.traces.analysis.trees import make_tree

MS = 1_000_000


def span_ids(spans):
    return [span.id for span in spans]


def test_failure_path_begins_at_deepest_failed_span():
    tree = make_tree(
        ("root!", "", 0, 100),
        ("call!", "root", 1, 90),
        ("query!", "call", 2, 80),
        ("fine", "call", 3, 4),
        ("b!", "a", 9, 9),
    )
    assert [span_ids(path) for path in find_failures(tree, 9)] == [["query", "call", "root"], ["b"]]


def test_duplicate_spans_are_removed():
    spans = [("root!", "", 0, 100), ("call!", "root", 1, 90)]
    assert make_tree(*spans, *spans) == make_tree(*spans)


def test_failure_path_ends_below_successful_parent():
    tree = make_tree(("root", "", 0, 100), ("call!", "root", 1, 90))
    assert [span_ids(path) for path in find_failures(tree, 9)] == [["call"]]


@pytest.mark.parametrize(
    ("call", "kind", "end", "paths"),
    [
        ("call", "internal", 80, [["query", "root"]]),
        ("call!", "server", 80, [["query", "call", "root"]]),
        ("call!", "server", 200, [["call", "root"], ["query"]]),
        ("call", "server", 80, [["root"], ["query"]]),
        ("call", "consumer", 80, [["root"], ["query"]]),
    ],
)
def test_failure_spreads_through_spans_that_did_not_handle_it(call, kind, end, paths):
    tree = make_tree(
        ("root!", "", 0, 100),
        (call, "root", 1, 90, "web", "client"),
        ("between", "call", 2, end, "cart", kind),
        ("query!", "between", 3, 70, "cart", "client"),
    )
    assert [span_ids(path) for path in find_failures(tree, 9)] == paths


def test_sequential_and_concurrent_repetitions_are_distinguished():
    sequential = [(f"select#{number}", "a", number * 10, number * 10 + 9) for number in range(5)]
    concurrent = [(f"fetch#{number}", "a", 50, 90 + number) for number in range(6)]
    tree = make_tree(
        ("a", "", 0, 100), *sequential, *concurrent, *[(f"few#{number}", "a", 1, 2) for number in range(4)]
    )
    groups = [(calls[0].operation, len(calls), is_sequential(calls)) for _, calls in find_repeated_calls(tree, {})]
    assert groups == [("fetch", 6, False), ("select", 5, True)]


def test_call_after_failed_equal_call_is_a_retry():
    tree = make_tree(
        ("a", "", 0, 100),
        ("get#1!", "a", 0, 10),
        ("get#2!", "a", 20, 30),
        ("get#3", "a", 40, 50),
        ("get#4", "a", 60, 70),
    )
    assert [span_ids(calls) for calls in find_retries(tree, {})] == [["get#1", "get#2", "get#3"]]
    assert find_repeated_calls(tree, {}) == []


def test_queue_delay_begins_at_end_of_producer():
    tree = make_tree(("send", "", 0, 10, "web", "producer"), ("work", "send", 70, 90, "mail", "consumer"))
    assert [delay for delay, _, _ in find_queued_messages(tree)] == [60]


def test_clock_is_corrected_by_least_offset_that_explains_all_calls():
    tree = make_tree(
        ("root", "", 0, 100 * MS, "web", "server"),
        ("call#1", "root", 10 * MS, 40 * MS, "web", "client"),
        ("serve#1", "call#1", 515 * MS, 535 * MS, "cart", "server"),
        ("query", "serve#1", 520 * MS, 530 * MS, "cart"),
        ("call#2", "root", 50 * MS, 90 * MS, "web", "client"),
        ("serve#2", "call#2", 552 * MS, 588 * MS, "cart", "server"),
    )
    corrected, (skew,) = correct_clocks(tree)
    assert (skew.caller, skew.callee, skew.calls, skew.impossible_calls) == ("web", "cart", 2, 2)
    assert (skew.earliest_ns, skew.latest_ns, skew.offset_ns) == (-502 * MS, -498 * MS, -498 * MS)
    starts = {span.id: span.start for span in corrected.spans}
    assert (starts["serve#1"], starts["query"], starts["call#2"]) == (17 * MS, 22 * MS, 50 * MS)


def test_consistent_clocks_are_not_changed():
    tree = make_tree(("call", "", 0, 50 * MS, "web", "client"), ("serve", "call", 10 * MS, 20 * MS, "cart", "server"))
    assert correct_clocks(tree) == (tree, [])


def test_contradictory_calls_change_no_clock():
    tree = make_tree(
        ("call#1", "", 0, 10 * MS, "web", "client"),
        ("serve#1", "call#1", 20 * MS, 30 * MS, "cart", "server"),
        ("call#2", "", 40 * MS, 50 * MS, "web", "client"),
        ("serve#2", "call#2", 20 * MS, 30 * MS, "cart", "server"),
    )
    corrected, (skew,) = correct_clocks(tree)
    assert (corrected, skew.offset_ns, skew.impossible_calls) == (tree, 0, 2)


def test_correction_applies_to_orphan_spans_of_the_service():
    tree = make_tree(
        ("lost", "gone", 512 * MS, 513 * MS, "cart", "client"),
        ("stock", "lost", 12 * MS, 12 * MS, "stock", "server"),
        ("call", "", 10 * MS, 40 * MS, "web", "client"),
        ("serve", "call", 510 * MS, 530 * MS, "cart", "server"),
    )
    corrected, skews = correct_clocks(tree)
    starts = {span.id: span.start // MS for span in corrected.spans}
    assert starts == {"call": 10, "serve": 20, "lost": 22, "stock": 22}
    assert {(skew.callee, skew.offset_ns // MS) for skew in skews} == {("cart", -490), ("stock", 500)}


def test_longest_failure_paths_are_returned():
    chain = [(f"{number}!", str(number - 1), number, 9999) for number in range(1, 2000)]
    leaves = [(f"leaf{number}!", "1000", 5000, 5001) for number in range(2000)]
    tree = make_tree(("0!", "", 0, 9999), *chain, *leaves)
    failures = find_failures(tree, 2)
    assert [(path[0].id, len(path)) for path in failures] == [("1999", 2000), ("leaf0", 1002)]

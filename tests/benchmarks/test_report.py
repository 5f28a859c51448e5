import json
from collections import Counter
from xml.etree import ElementTree

import pytest

from benchmarks.plot import Panel, choose_axis_step, draw_panels
from benchmarks.reporting import PERFORMANCE, ROOT, markdown_table, replace_block
from benchmarks.soak import SERIES, compute_trends
from benchmarks.suite.correctness import compare_map, compare_operations
from benchmarks.suite.report import format_blocks, has_lost_or_duplicate_spans
from benchmarks.workloads import Edge, ExpectedResults, Operation

SVG = "{http://www.w3.org/2000/svg}"


def test_replace_block_keeps_surrounding_text(tmp_path):
    document = tmp_path / "page.md"
    document.write_text("before\n<!-- begin: a -->\nold\n<!-- end: a -->\nafter\n")
    replace_block(document, "a", "new\n")
    assert document.read_text() == "before\n<!-- begin: a -->\nnew\n<!-- end: a -->\nafter\n"


def test_replace_block_requires_markers(tmp_path):
    document = tmp_path / "page.md"
    document.write_text("nothing\n")
    with pytest.raises(SystemExit, match="begin: a"):
        replace_block(document, "a", "new")


def test_performance_page_shows_the_last_saved_result():
    result = json.loads(max(ROOT.glob("benchmarks/results/suite-*.json")).read_text("utf-8"))
    page, blocks = PERFORMANCE.read_text("utf-8"), format_blocks(result)
    assert page.count("<!-- begin: ") == len(blocks)
    for name, block in blocks.items():
        assert f"<!-- begin: {name} -->\n{block.rstrip()}\n<!-- end: {name} -->" in page


def test_table_formats_thousands_and_empty_cells():
    assert markdown_table(("a", "b", "c"), [("x", 12_345, None), ("y", 0.25, 1234.5)]) == (
        "| a | b | c |\n|---|---:|---:|\n| x | 12,345 |  |\n| y | 0.25 | 1,234 |\n"
    )


def test_lines_stay_within_panel():
    points = [(float(x), float(x * x)) for x in range(10)]
    svg = ElementTree.fromstring(draw_panels([Panel("a", points, "MB", limit=100)], "s"))
    height = float(svg.attrib["viewBox"].split()[3])
    for line in svg.iter(f"{SVG}polyline"):
        assert all(0 <= float(point.split(",")[1]) <= height for point in line.attrib["points"].split())


@pytest.mark.parametrize(("maximum", "step"), [(1, 0.2), (10, 2), (7, 2), (49, 10), (100, 20), (0.3, 0.1)])
def test_axis_has_round_steps(maximum, step):
    assert choose_axis_step(maximum) == pytest.approx(step)


def create_samples(**growth):
    """Return 100 samples with values of about 1000. growth: how much a series grows with each sample."""
    return [
        {"seconds": number}
        | {series.name: 1000 + number % 3 + number * growth.get(series.name, 0) for series in SERIES}
        for number in range(100)
    ]


def test_fluctuating_series_is_level():
    assert all(trend["level"] for trend in compute_trends(create_samples()))


def test_growing_series_is_not_level():
    trends = compute_trends(create_samples(memory=20))
    assert [trend["measure"] for trend in trends if not trend["level"]] == ["memory"]


def test_series_that_stops_growing_is_level():
    samples = [{**sample, "memory": min(1000, 20 * sample["seconds"])} for sample in create_samples()]
    assert all(trend["level"] for trend in compute_trends(samples))


EXPECTED = ExpectedResults(
    Counter({Edge("a", "b", "rpc"): 2, Edge("b", "c", "rpc"): 1}),
    {
        Operation("a", "x", "server"): [100, 200, 300],
        Operation("a", "y", "server"): [100],
        Operation("c", "z", "server"): [1],
    },
)


def create_edge(client, server, calls):
    return {"client": client, "server": server, "connection": "rpc", "calls": calls}


def test_compare_map_reports_edges_and_calls():
    service_map = {"edges": [create_edge("a", "b", 1), create_edge("a", "c", 7)], "meta": {"completeness": 0.5}}
    assert compare_map(EXPECTED, service_map) == {
        "edges": 2,
        "edges_found": 0.5,
        "edges_invented": 1,
        "calls_off": 0.6667,
        "completeness": 0.5,
    }


def test_compare_operations_reports_spans_and_percentile_error():
    latency = {"p50": 210, "p90": 280, "p95": 290, "p99": 298}
    row = {"operation": "x", "kind": "server", "requests": 3, "latency_ns": latency}
    assert compare_operations(EXPECTED, {"a": {"operations": [row]}, "b": None}) == {
        "operations": 2,
        "operations_listed": 0.5,
        "spans_off": 0.25,
        "worst_quantile_error": 0.05,
    }


def test_lost_and_duplicate_spans_are_failures():
    assert not has_lost_or_duplicate_spans({"matrix": [{"same_spans": True}], "kills": {"lost": 0, "duplicated": 0}})
    assert has_lost_or_duplicate_spans({"matrix": [{"same_spans": False}]})
    assert has_lost_or_duplicate_spans({"kills": {"lost": 0, "duplicated": 1}})

import pytest


def usual(trace):
    trace.root(trace.time(100))


def few_slow(trace):
    trace.root(trace.time(100) * (2.2 if trace.is_window and trace.number % 10 == 0 else 1))


def few_failures(trace):
    trace.root(trace.time(100), error=trace.is_window and trace.number % 25 == 0)


@pytest.mark.parametrize(("write", "figure"), [(few_slow, "take at p95"), (few_failures, "5 % of the requests fail")])
def test_no_all_clear_beside_a_worse_figure(compare, write, figure):
    answer = compare(write, percentile=95)
    assert (answer["verdict"], answer["headline"]) == ("unclear", "Requests may have become worse")
    assert figure in answer["summary"]


@pytest.mark.slow
def test_percentile_needs_traces_beyond_it(compare, explain):
    assert compare(usual, percentile=95)["verdict"] == "no_change"
    answer = explain(percentile=99)
    assert answer["verdict"] == "no_data"
    assert "to compare their p99, which needs 300: 80 in the baseline" in answer["summary"]
    assert answer["summary"].endswith("Choose longer or other ranges.")


@pytest.mark.slow
def test_sample_that_is_too_small_advises_a_lower_percentile(compare, monkeypatch):
    for module in ("sample", "trace_comparison"):
        monkeypatch.setattr(f"spanhouse_query.explain.{module}.MAX_SPANS", 40)

    answer = compare(usual, percentile=99)

    assert (answer["verdict"], answer["headline"]) == ("no_data", "Too few traces to compare")
    assert answer["summary"].endswith("This is the largest sample, so choose a lower percentile.")

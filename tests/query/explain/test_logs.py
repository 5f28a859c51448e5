"""Log patterns as evidence."""

from collections import defaultdict

import pytest
from spanhouse_query.explain import log_sample

from tests.query.explain.shop import BASELINE, MINUTE, WINDOW, Shop
from tests.support.logs import ERROR, INFO, WARN, logs_request, record, store_logs
from tests.support.spans import SERVER

NAMES = ("alice", "bob", "carol", "dave")


@pytest.fixture
def explain_logs(service, tenant, explain):
    """Return a function that explains a shop in which `lines(service, span, is_window)` yields what requests log."""

    def ask(lines, shop=None, *, has_span_ids=True):
        exports, records = [Shop().export(BASELINE, 80), (shop or Shop()).export(WINDOW, 80)], defaultdict(list)
        for group in (group for export in exports for group in export.resource_spans):
            name = group.resource.attributes[0].value.string_value
            for own in (own for own in group.scope_spans[0].spans if own.kind == SERVER):
                ids, at = {"span": own} if has_span_ids else {"trace_id": own.trace_id}, own.end_time_unix_nano
                for severity, text in lines(name, own, at >= WINDOW):
                    records[name].append(record(text, at=at, severity=severity, **ids))
        service.feed(exports, tenant=tenant)
        store_logs(service.store, logs_request(records), tenant=tenant)
        return explain()

    return ask


def bad_prices(service, span, is_window):
    """catalog answers with success, but logs an error. web then logs one too."""
    yield INFO, f"request of user {NAMES[span.span_id[0] % 4]} took {span.span_id[1]} ms"
    if is_window and service != "cart":
        yield ERROR, f"no price for user {NAMES[span.span_id[0] % 4]} \x1b]2J" if service == "catalog" else "total is 0"


@pytest.mark.slow
@pytest.mark.parametrize("has_span_ids", [True, False])
def test_deepest_new_error_is_the_cause(service, tenant, explain_logs, has_span_ids):
    answer = explain_logs(bad_prices, has_span_ids=has_span_ids)

    ((evidence,),) = (cause["evidence"] for cause in answer["causes"])
    assert (answer["verdict"], answer["causes"][0]["service"], evidence["type"]) == ("likely", "catalog", "logs")
    assert answer["summary"] == (
        'GET /products in catalog logs the error "no price for user * \N{REPLACEMENT CHARACTER} *" '
        "in 100 % of its traces instead of 0 %."
    )
    logs = service.get("/api/v1/logs", {"q": evidence["logs_q"]}, tenant=tenant)["logs"]
    assert len(logs) == evidence["traces"] == 80
    assert set(evidence["examples"]) <= {own["trace_id"] for own in logs}


@pytest.mark.slow
def test_missing_line_is_a_weak_cause(explain_logs):
    def lines(service, span, is_window):
        yield INFO, "request received"
        if service == "cart" and not is_window:
            yield INFO, "stock reserved"

    answer = explain_logs(lines)

    (cause,) = answer["causes"]
    assert (answer["verdict"], cause["service"]) == ("unclear", "cart")
    assert cause["evidence"][0]["missing"] == ["stock reserved"]


@pytest.mark.slow
def test_new_wording_hides_no_later_error(explain_logs):
    def lines(service, span, is_window):
        yield INFO, "products listed" if service == "catalog" and is_window else "request served"
        if service == "cart" and is_window:
            yield ERROR, "basket is corrupt"

    assert [cause["service"] for cause in explain_logs(lines)["causes"]] == ["cart", "catalog"]


@pytest.mark.slow
def test_logged_failure_describes_the_cause_and_counts_once(explain_logs):
    def lines(service, span, is_window):
        yield (ERROR, f"{service} has no column sku") if span.status.code else (INFO, "request served")

    answer = explain_logs(lines, Shop(bad_release=True))

    (cause,) = answer["causes"]
    errors, logs = cause["evidence"]
    assert (errors["type"], logs["new"]) == ("errors", ["cart has no column sku"])
    factor_of_release = 2
    assert cause["score"] == pytest.approx(factor_of_release * errors["z"] * (1 + 2 * errors["after"]), abs=0.05)
    assert answer["summary"].endswith(f"{cause['text']} {logs['text']}")


@pytest.mark.slow
def test_warning_of_a_caller_describes_the_slow_database(explain_logs):
    def lines(service, span, is_window):
        is_slow = span.end_time_unix_nano - span.start_time_unix_nano > 100_000_000
        yield (WARN, "query was slow") if is_slow and service == "catalog" else (INFO, "request served")

    answer = explain_logs(lines, Shop(statement=200))

    types = {cause["service"]: [own["type"] for own in cause["evidence"]] for cause in answer["causes"]}
    assert (answer["verdict"], types) == ("likely", {"postgresql": ["peer", "logs"], "catalog": ["peer"]})
    assert 'catalog logs the warning "query was slow"' in answer["summary"]


@pytest.mark.slow
def test_service_that_logs_only_errors_is_compared(explain_logs):
    def lines(service, span, is_window):
        return [(ERROR, "price is missing")] * is_window if service == "catalog" else [(INFO, "request served")]

    answer = explain_logs(lines)

    assert (answer["verdict"], answer["causes"][0]["service"]) == ("likely", "catalog")


@pytest.mark.slow
def test_first_logs_of_a_tenant_only_describe_a_cause(explain_logs):
    def lines(service, span, is_window):
        if is_window and (service == "catalog" or span.status.code):
            yield ERROR, f"{service} is in trouble"

    (cause,) = explain_logs(lines, Shop(bad_release=True))["causes"]

    assert [own["new"] for own in cause["evidence"]] == [None, ["cart is in trouble"]]


@pytest.mark.slow
@pytest.mark.parametrize(
    "is_sent",
    [
        pytest.param(lambda service, at: at > BASELINE + 3 * MINUTE, id="logs-begin"),
        pytest.param(lambda service, at: at < WINDOW + MINUTE, id="logs-are-late"),
        pytest.param(lambda service, at: service != "cart" or at < WINDOW, id="one-shipper-stops"),
    ],
)
def test_gap_in_the_logs_is_no_change(explain_logs, is_sent):
    def lines(service, span, is_window):
        return [(INFO, "request served"), (WARN, "old client")] * is_sent(service, span.start_time_unix_nano)

    assert explain_logs(lines)["verdict"] == "no_change"


@pytest.mark.slow
def test_warning_that_ends_is_no_change(explain_logs):
    def lines(service, span, is_window):
        return [(INFO, "request served"), *[(WARN, "disk is full")] * (not is_window)]

    assert explain_logs(lines)["verdict"] == "no_change"


@pytest.mark.slow
def test_only_the_latest_minutes_of_many_records_are_read(explain_logs, monkeypatch):
    monkeypatch.setattr(log_sample, "MAX_RECORDS", 80)

    (evidence,) = explain_logs(bad_prices)["causes"][0]["evidence"]

    assert (evidence["before"], evidence["after"]) == (0, 1)
    assert 10 < evidence["traces"] < 50

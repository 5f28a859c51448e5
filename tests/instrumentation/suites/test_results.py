import pytest

from tests.instrumentation.suites.results import find_differences, is_listed, read_results

REPORT = """
<testsuite>
  <testcase classname="cart" name="test_add"><system-out/></testcase>
  <testcase classname="cart" name="test_add"><error/></testcase>
  <testcase name="cart.test_pay[Card at 0x7f3a]"><skipped/></testcase>
  <testcase/>
</testsuite>
"""
MANUAL = """
| flask | `test_add`, `Cart.test_pay` | expects no `traceparent` |
| flask | `test_remove` | |
"""


def test_each_result_has_a_name_that_is_the_same_in_every_run():
    expected = {"cart.test_add": "passed", "cart.test_add[2]": "failed", "cart.test_pay[Card]": "skipped"}
    assert read_results(REPORT) == expected


def test_skipped_and_missing_tests_differ():
    plain = {"same": "failed", "skipped": "passed", "lost": "passed"}
    traced = {"same": "failed", "skipped": "skipped", "new": "failed"}
    assert set(find_differences(plain, traced)) == {"skipped", "lost", "new"}


@pytest.mark.parametrize(
    ("suite", "test", "expected"),
    [
        ("flask", "cart.test_add[a.b]", True),
        ("flask", "cart.Cart.test_pay", True),
        ("flask", "cart.Order.test_pay", False),
        ("flask", "cart.test_remove", False),
        ("requests", "cart.test_add", False),
    ],
)
def test_listed_difference_has_suite_test_and_reason(suite, test, expected):
    assert is_listed(MANUAL, suite, test) is expected

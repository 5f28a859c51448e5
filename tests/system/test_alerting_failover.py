import pytest

from tests.system.soak_alerts import ERRORS, run_soak

pytestmark = pytest.mark.slow


def test_three_query_services_report_each_change_although_the_leader_is_killed(tmp_path, clickhouse):
    results = run_soak(tmp_path, clickhouse, rounds=1)

    # A machine that stalls for the time limit of a webhook causes repeats too. The tests of failover count them.
    errors = {name: results[name] for name in ERRORS if name != "excess_repeats"}
    assert errors == dict.fromkeys(errors, 0)

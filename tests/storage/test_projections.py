import pytest

pytestmark = [pytest.mark.slow, pytest.mark.not_on_cluster]

RECENT = "SELECT uniqExact(id) AS total FROM resources WHERE tenant = 'a' AND last_seen >= now() - INTERVAL 1 HOUR"


def test_deleted_resources_do_not_stay_in_the_projection(store):
    store.command(
        "INSERT INTO resources (tenant, id, last_seen)"
        " SELECT 'a', cityHash64(number), now() - if(number < 100, 0, 86400) FROM numbers(100000)"
    )
    assert store.rows(f"{RECENT} SETTINGS force_optimize_projection = 1") == [{"total": 100}]

    store.command("DELETE FROM resources WHERE id = cityHash64(toUInt64(7))")

    assert store.rows(RECENT) == [{"total": 99}]

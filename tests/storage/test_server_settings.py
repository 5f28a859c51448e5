"""A server whose configuration differs from that of the embedded engine."""

from contextlib import closing
from functools import partial

import anyio
import pytest
from spanhouse_query.http_api.problems import store_problem
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError
from spanhouse_server.store_setup import prepare_cold_storage
from spanhouse_storage import (
    QueryTooLarge,
    Retention,
    ServerConfig,
    StoreConfig,
    StoreError,
    apply_retention,
    migrate,
    open_store,
)
from spanhouse_storage.config import ColdStorage
from spanhouse_storage.tables import TTLS

from tests.deploy.engine import running_engine
from tests.query.service import fresh_tenant, running_service
from tests.support.clock import NOW
from tests.support.engine_settings import SERVER_ZONE
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND
from tests.support.stores import LIMITS

pytestmark = pytest.mark.slow

DAY = 86_400
MIDNIGHT = NOW // SECOND // DAY * DAY
CONFIG = """<users_config>users.xml</users_config>
<storage_configuration>
<disks><slow><path>{directory}/slow/</path></slow></disks>
<policies><own><volumes><hot><disk>default</disk></hot><cold><disk>slow</disk></cold></volumes></own>
<tiered><volumes><default><disk>default</disk></default><cold><disk>slow</disk></cold></volumes></tiered></policies>
</storage_configuration>"""
USERS = """<clickhouse>
<profiles>
<default><http_max_fields>100</http_max_fields></default>
<fixed_zone><constraints><session_timezone><const/></session_timezone></constraints></fixed_zone>
</profiles>
<users>
<default><password/><networks><ip>::/0</ip></networks><profile>default</profile></default>
<fixed_zone><password/><networks><ip>::/0</ip></networks><profile>fixed_zone</profile></fixed_zone>
</users>
</clickhouse>"""


def connect(url, user, database="spanhouse"):
    config = StoreConfig(engine=ServerConfig(url=url, user=user, database=database), limits=LIMITS)
    return closing(open_store(config, create_database=True))


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    directory = tmp_path_factory.mktemp("server")
    (directory / "users.xml").write_text(USERS)
    with running_engine(directory, CONFIG.format(directory=directory)) as client:
        with connect(str(client.base_url), "default") as store:
            migrate(store, retention=Retention())
        yield str(client.base_url)


@pytest.fixture
def store(url):
    """Connect as a user that may not leave the time zone of the server."""
    with connect(url, "fixed_zone") as store:
        yield store


@pytest.mark.parametrize(("user", "zone"), [("default", "UTC"), ("fixed_zone", SERVER_ZONE)])
def test_statements_run_in_utc_unless_the_server_forbids_it(url, user, zone):
    with connect(url, user) as store:
        zones = store.rows("SELECT serverTimezone() AS server, timezone() AS statement")

    assert zones == [{"server": SERVER_ZONE, "statement": zone}]


@pytest.mark.parametrize("minute", [20, 50])
def test_records_are_counted_in_both_halves_of_an_hour(store, tmp_path, minute):
    tenant = fresh_tenant()
    records = [record(at=(MIDNIGHT + 60 * number + 5) * SECOND) for number in range(60)]
    query = {"query": "sum(increase(logs_records_total[5m]))", "time": MIDNIGHT + 60 * minute}
    with running_service(store, tmp_path) as service:
        store_logs(store, logs_request({"clock": records}), tenant=tenant)
        answer = service.get("/prometheus/api/v1/query", query, tenant=tenant)

    assert [series["value"][1] for series in answer["data"]["result"]] == ["5"]


@pytest.mark.enumerates
def test_each_column_of_times_is_in_utc(store):
    # Views, partitions and sorting keys take their zone from the columns.
    columns = store.rows("""SELECT table, name, type FROM system.columns
        WHERE database = currentDatabase() AND type LIKE '%DateTime%'""")

    assert columns
    assert [column for column in columns if "'UTC'" not in column["type"]] == []


@pytest.mark.enumerates
def test_each_table_expires_by_utc(store):
    zones = {
        table: store.rows(f"SELECT timezoneOf(max({ttl.time})) AS zone FROM {table}")[0]["zone"]
        for table, ttl in TTLS.items()
        if table != "audit_log"  # it has Unix times, which mean the same in each zone
    }

    assert zones == dict.fromkeys(zones, "UTC")


def test_policy_without_the_current_volume_is_rejected_with_advice(store):
    with pytest.raises(StoreError, match="name the first volume `default`"):
        apply_retention(store, Retention(cold=ColdStorage(policy="own", volume="cold", after=DAY)))


def test_size_limit_is_refused_without_the_option_of_the_cold_storage_in_use(url, tmp_path):
    def start(*, collects=True, **options):
        settings = Settings(data_dir=tmp_path, **options)
        anyio.run(partial(prepare_cold_storage, store, settings, collects=collects))

    with connect(url, "default", "tiered") as store:
        start(max_data_size=1 << 30)
        migrate(store, retention=Retention())
        start(max_data_size=1 << 30)
        apply_retention(store, Retention(cold=ColdStorage(policy="tiered", volume="cold", after=DAY)))

        start()
        start(max_data_size=1 << 30, collects=False)
        with pytest.raises(ConfigurationError, match="set cold_storage_policy again"):
            start(max_data_size=1 << 30)


@pytest.mark.parametrize("texts", [["x" * 17_000] * 101, ["x" * 140_000]], ids=["many", "long"])
def test_values_beyond_the_limits_of_http_are_a_query_that_is_too_large(store, texts):
    with pytest.raises(QueryTooLarge) as failure:
        anyio.run(store.queries.rows, "SELECT length({texts:Array(String)}) AS count", {"texts": texts})

    assert "http_max_fields" in store_problem(failure.value, "ask for less").detail

import pytest
from spanhouse_runtime.resources import Resources
from spanhouse_server import component_config, start_checks
from spanhouse_server.component_config import collector_config, store_config
from spanhouse_server.configuration.loading import load
from spanhouse_server.configuration.settings import GIB, MIB, Settings
from spanhouse_server.configuration.sizing import memory_warnings

SMALL = Resources(memory=512 * MIB, cores=1)
SERVER = {"store": "http://127.0.0.1:8123"}
SIZED = ("engine_memory", "query_memory", "max_body", "segment_bytes", "query_threads")


def values(resources, **flags):
    configuration = load(flags, None, {}, resources)
    return [configuration.format(name) for name in SIZED]


def warnings(resources, **flags):
    return list(memory_warnings(load(flags, None, {}, resources).settings, resources))


@pytest.mark.parametrize(("memory", "flags"), [(64 * GIB, {}), (2 * GIB, {}), (1900 * MIB, {}), (GIB, SERVER)])
def test_recommended_memory_changes_no_default(memory, flags):
    assert load(flags, None, {}, Resources(memory, 2)).settings == Settings(**flags)


def test_defaults_follow_the_limits_and_name_them():
    assert values(SMALL) == ["288MiB", "100MiB", "16MiB", "4MiB", "1"]
    assert values(Resources(GIB, 4)) == ["576MiB", "200MiB", "32MiB", "8MiB", "2"]
    assert values(SMALL, **SERVER) == ["1GB", "200MiB", "32MiB", "8MiB", "1"]
    assert load({}, None, {}, SMALL).origins["max_body"].place == "default for 512MiB of memory"
    assert [load({}, None, {}, Resources(size, 2)).settings.query_clients for size in (512 * MIB, GIB)] == [2, 4]


def test_explicit_options_win_even_with_the_usual_default():
    assert values(SMALL, max_body="64MiB", query_threads="2") == ["288MiB", "100MiB", "64MiB", "4MiB", "2"]


def test_limits_without_an_option_follow_the_memory(monkeypatch):
    monkeypatch.setattr(component_config, "own_resources", lambda: SMALL)
    collector = collector_config(Settings())

    assert (collector.pending_bytes, collector.rollup.matching) == (32 * MIB, 32 * MIB)
    assert collector.rollup.memory == 100 * MIB
    assert store_config(Settings()).engine.saves_memory


@pytest.mark.parametrize("memory", [480 * MIB, 512 * MIB, 768 * MIB, GIB, 1791 * MIB, 1792 * MIB, 2 * GIB])
@pytest.mark.parametrize("flags", [{}, SERVER])
def test_defaults_cause_no_warning(memory, flags):
    assert warnings(Resources(memory, 1), **flags) == []


def test_options_that_do_not_fit_are_named():
    engine, body = warnings(SMALL, engine_memory="2GiB", max_body="200MiB")

    assert engine.startswith("engine_memory is 2GiB, but only 512MiB of memory is available")
    assert body.endswith("set it to at most 64MiB, or raise the limit")


def test_start_warns_of_too_little_memory(monkeypatch, caplog):
    monkeypatch.setattr(start_checks, "own_resources", lambda: Resources(300 * MIB, 1))

    start_checks.check_start(Settings(), uses_data_dir=False)

    (message,) = caplog.messages
    assert message.startswith("only 300MiB of memory is available, but Spanhouse needs 512MiB")
    assert warnings(Resources(300 * MIB, 1), **SERVER) == []

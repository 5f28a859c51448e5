"""Which tests of this repository the rotation and a change select."""

from collections import Counter
from pathlib import Path

import pytest

from tests.schedule.changes import select_near
from tests.schedule.rotation import ARC_HOURS, LAP_HOURS, select_due, select_part
from tests.schedule.units import Suite, Unit, find_slow_units, find_units

ROOT = Path(__file__).parents[2]
HOUR = 3600


@pytest.fixture(scope="module")
def units():
    return find_slow_units(ROOT)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("start", [0, 1_800_000_000, 1_812_345_678])
def test_one_lap_selects_every_slow_module_the_engines_and_the_shards(units, start):
    runs = [select_due(units, time) for time in range(start, start + LAP_HOURS * HOUR, ARC_HOURS * HOUR)]

    paths = {suite: {ROOT / unit.path for run in runs for unit in run if unit.suite is suite} for suite in Suite}
    slow_modules = {file for file in ROOT.glob("tests/**/test_*.py") if b"mark.slow" in file.read_bytes()}
    assert len(slow_modules) > 500
    assert paths[Suite.MAIN] >= slow_modules
    assert paths[Suite.ENGINES] == set(ROOT.glob("tests/engines/test_*.py"))
    assert paths[Suite.SHARDS] > {*ROOT.glob("tests/query/**/test_*.py"), *ROOT.glob("tests/collector/test_edge_*.py")}
    assert max(map(len, runs)) < 1.5 * len(units) * ARC_HOURS / LAP_HOURS


def test_new_module_moves_no_other(units):
    new_unit = Unit(Suite.MAIN, "tests/access/test_another.py")
    assert [unit for unit in select_due([new_unit, *units], 0) if unit != new_unit] == select_due(units, 0)


def test_parts_of_a_release_have_each_unit_once():
    units = find_units(ROOT)
    assert Counter(unit for number in range(1, 7) for unit in select_part(units, number, 6)) == Counter(units)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("changed_path", "selected_prefix"),
    [
        ("query/spanhouse_query/logs/new.py", "tests/query/logs/"),
        ("collector/spanhouse_collector/admission/new.py", "tests/collector/"),
        ("ui/src/pages/new.tsx", "tests/web_page/"),
        ("Makefile", "tests/packaging/"),
        ("tests/instrumentation/startup/programs/front.py", "tests/instrumentation/startup/"),
    ],
)
def test_change_selects_the_nearest_directory_of_tests(units, changed_path, selected_prefix):
    expected = [unit for unit in units if unit.path.startswith(selected_prefix) and unit.suite is Suite.MAIN]
    assert list(select_near(ROOT, units, [changed_path])) == expected != []


def test_changed_tests_come_first_and_then_the_tests_of_a_changed_schema(units):
    changed_paths = ["core/spanhouse_storage/schema/new.sql", "tests/system/test_kill.py", "tests/system/test_gone.py"]

    selected = list(select_near(ROOT, units, changed_paths))

    assert selected[0].path == "tests/system/test_kill.py"
    directories = list(dict.fromkeys(unit.directory for unit in selected[1:]))
    assert directories[:3] == ["tests/engines", "tests/native", "tests/system"]
    assert "tests/storage" in directories


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("changed_path", "selected_path"),
    [
        ("tests/support/earlier_version.py", "tests/system/test_upgrade_with_state.py"),
        ("tests/system/test_upgrade_with_logs.py", "tests/system/test_upgrade_with_secrets.py"),
        ("docs/start/tutorial.md", "tests/system/test_tutorial.py"),
    ],
)
def test_change_selects_the_tests_that_use_it(units, changed_path, selected_path):
    assert select_near(ROOT, units, [changed_path])[Unit(Suite.MAIN, selected_path)] == "uses a changed file"

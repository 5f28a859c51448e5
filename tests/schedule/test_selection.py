"""Which tests of this repository the rotation and a change select."""

import re
from collections import Counter
from pathlib import Path

import pytest

from tests.schedule.changes import select_near
from tests.schedule.durations import Durations
from tests.schedule.rotation import ARC_HOURS, LAP_HOURS, QUICK_SECONDS, select_due, select_part, select_quick
from tests.schedule.units import Suite, Unit, find_slow_units, find_units

ROOT = Path(__file__).parents[2]
HOUR = 3600
# How tests get all tables, endpoints, tools or options.
ENUMERATION = re.compile(
    r"""\["paths"\](?!\[)|list_tools\(|tenant_queries import TABLES"""
    r"""|spanhouse_storage\.tables import .*\b(TABLES|HISTORY|PLACEMENTS|DELETIONS)\b|fields\(Settings\)"""
)


@pytest.fixture(scope="module")
def units():
    return find_slow_units(ROOT)


@pytest.fixture(scope="module")
def seconds(units):
    return Durations(ROOT).estimate(units)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("start", [0, 1_800_000_000, 1_812_345_678])
def test_one_lap_selects_every_slow_module_the_engines_and_the_shards(seconds, start):
    runs = [select_due(seconds, time) for time in range(start, start + LAP_HOURS * HOUR, ARC_HOURS * HOUR)]

    paths = {suite: {ROOT / unit.path for run in runs for unit in run if unit.suite is suite} for suite in Suite}
    slow_modules = {file for file in ROOT.glob("tests/**/test_*.py") if b"mark.slow" in file.read_bytes()}
    assert paths[Suite.MAIN] >= slow_modules != set()
    assert paths[Suite.ENGINES] == set(ROOT.glob("tests/engines/test_*.py"))
    assert paths[Suite.SHARDS] > {*ROOT.glob("tests/query/**/test_*.py"), *ROOT.glob("tests/collector/test_edge_*.py")}


def test_runs_take_equally_long_although_modules_do_not():
    seconds = {Unit(Suite.MAIN, f"tests/test_{number}.py"): 1 if number % 20 else 100 for number in range(1000)}
    share = sum(seconds.values()) * ARC_HOURS / LAP_HOURS

    for hour in range(0, LAP_HOURS, 5):
        assert sum(map(seconds.get, select_due(seconds, hour * HOUR))) == pytest.approx(share, abs=100)


def test_new_module_moves_few_others(seconds):
    new_unit = Unit(Suite.MAIN, "tests/access/test_another.py")
    before, after = set(select_due(seconds, 0)), set(select_due({new_unit: 1, **seconds}, 0))

    assert len(before ^ after) < len(before) / 10


def test_quick_modules_are_the_shortest_within_their_budget():
    short = {Unit(Suite.MAIN, f"tests/test_{number:04}.py"): 1 + number / 1000 for number in range(1000)}
    others = {Unit(Suite.MAIN, "tests/test_long.py"): 60, Unit(Suite.SHARDS, "tests/test_0000.py"): 0.1}

    quick = select_quick(others | short)

    assert quick == list(short)[: len(quick)]
    assert QUICK_SECONDS - 2 < sum(map(short.get, quick)) <= QUICK_SECONDS
    assert select_quick(others) == []


def test_module_without_a_record_is_like_its_neighbors(tmp_path):
    (tmp_path / "tests/schedule").mkdir(parents=True)
    first, second, new, alone = (Unit(Suite.MAIN, f"tests/{name}.py") for name in ("a/1", "a/2", "a/3", "b/1"))
    Durations(tmp_path).update({first: 2, second: 4, alone: 1}, existing_units=[first, second])

    assert Durations(tmp_path).estimate([first, second, new, alone]) == {first: 2, second: 4, new: 3, alone: 15}


def test_parts_of_a_release_have_each_unit_once():
    seconds = Durations(ROOT).estimate(find_units(ROOT))
    assert Counter(unit for number in range(1, 7) for unit in select_part(seconds, number, 6)) == Counter(list(seconds))


def test_slow_modules_that_enumerate_have_the_mark_with_which_ci_always_runs_them(units):
    texts = {unit.path: (ROOT / unit.path).read_text("utf-8") for unit in units if unit.suite is Suite.MAIN}
    enumerating = [path for path, text in texts.items() if ENUMERATION.search(text)]

    assert enumerating
    assert [path for path in enumerating if "mark.enumerates" not in texts[path]] == []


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

"""Selects the tests that are near changed files."""

import re
from pathlib import PurePosixPath

from tests.schedule.units import Suite

CHANGED = "changed"

_FORMAT_SOURCES = ("core/spanhouse_storage/schema/", "native/", "constraints")
_FORMAT_TESTS = ("tests/engines/", "tests/native/", "tests/system/test_upgrade")
# Other directories have the same name in `tests/`.
_TEST_DIRECTORIES = {"ui": "web_page"} | dict.fromkeys([".ci", "constraints", "docs", "tools"], "packaging")
_IMPORT = re.compile(r"^ *(?:from|import) ([\w.]+)(?: import (\([^)]*|.*))?", re.MULTILINE)


def select_near(root, units, changed_paths):
    """Return the reason of each unit that is near a change: the nearest first, and then in the order of the paths."""
    units = [unit for unit in units if unit.suite is not Suite.SHARDS]
    texts = {unit: (root / unit.path).read_text("utf-8") for unit in units}
    imports = {unit: set(_find_imports(text)) for unit, text in texts.items()}

    def same_file(path):
        return [unit for unit in units if unit.path == path]

    def tests_of_module(path):
        if path.startswith("docs/"):  # some tests run the examples of a page
            return [unit for unit in units if path in texts[unit]]
        namesake = f"{_find_test_directory(root, path)}/test_{PurePosixPath(path).name}"
        module = _module_name(path)
        return same_file(namesake) + [unit for unit in units if module in imports[unit]]

    def tests_of_format(path):
        if not path.startswith(_FORMAT_SOURCES):
            return []
        return [unit for unit in units if unit.path.startswith(_FORMAT_TESTS)]

    def tests_of_directory(path):
        if PurePosixPath(path).match("test_*.py"):  # it cannot affect its neighbors
            return []
        directory = _find_test_directory(root, path)
        return [unit for unit in units if unit.path.startswith(f"{directory}/")]

    rules = {
        CHANGED: same_file,
        "the schema, the native module or the pins changed": tests_of_format,
        "uses a changed file": tests_of_module,
        "tests a changed directory": tests_of_directory,
    }
    reasons = {}
    for reason, select in rules.items():
        for path in changed_paths:
            for unit in select(path):
                reasons.setdefault(unit, reason)
    return reasons


def _find_imports(text):
    for module, names in _IMPORT.findall(text):
        yield module
        yield from (f"{module}.{name}" for name in re.findall(r"\w+", names))


def _strip_project(path):
    """Return the parts of a path from its Python package on, if it is in one."""
    parts = PurePosixPath(path).parts
    is_in_package = len(parts) > 2 and parts[1].startswith("spanhouse_")
    return parts[1:] if is_in_package else parts


def _module_name(path):
    return ".".join(_strip_project(path)).removesuffix(".py").removesuffix(".__init__")


def _find_test_directory(root, path):
    """Return the nearest directory with tests, such as `tests/query/logs` for `query/spanhouse_query/logs/tail.py`."""
    parts = _strip_project(path)[:-1]
    if not parts:
        return "tests/packaging"
    if parts[0] != "tests":
        name = parts[0].removeprefix("spanhouse_")
        parts = ("tests", _TEST_DIRECTORIES.get(name, name), *parts[1:])
    while len(parts) > 2 and not any(root.joinpath(*parts).rglob("test_*.py")):
        parts = parts[:-1]
    return "/".join(parts)

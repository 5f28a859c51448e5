import tarfile
import zipfile

import pytest

from tests.packaging.conftest import ROOT

pytestmark = pytest.mark.slow

PACKAGES = {
    "spanhouse_access": "core",
    "spanhouse_alerting": "alerting",
    "spanhouse_calls": "core",
    "spanhouse_cli": "server",
    "spanhouse_client": "client",
    "spanhouse_collector": "collector",
    "spanhouse_demo": "demo",
    "spanhouse_detection": "detection",
    "spanhouse_monitors": "monitors",
    "spanhouse_query": "query",
    "spanhouse_runtime": "core",
    "spanhouse_server": "server",
    "spanhouse_storage": "core",
}
# By package, the directory that contains it.


def package_files():
    """Return all files of the packages."""
    return {
        str(path.relative_to(ROOT / folder))
        for package, folder in PACKAGES.items()
        for path in (ROOT / folder / package).rglob("*")
        if path.is_file() and path.parent.name != "__pycache__"
    }


@pytest.fixture(scope="session")
def wheel_names(wheel):
    with zipfile.ZipFile(wheel) as archive:
        return set(archive.namelist())


@pytest.fixture(scope="session")
def sdist_names(sdist):
    with tarfile.open(sdist) as archive:
        return {name.split("/", 1)[1] for name in archive.getnames()}


def test_wheel_contains_exactly_the_packages(wheel_names):
    assert {name for name in wheel_names if ".dist-info/" not in name} == package_files()


def test_wheel_contains_schema_and_type_markers(wheel_names):
    data_files = ("schema/otlp.proto", "schema/traces.sql", "migrations/scripts/0043_one_layout.sql")
    assert {f"spanhouse_storage/{name}" for name in data_files} <= wheel_names
    assert {f"{package}/py.typed" for package in PACKAGES} <= wheel_names


@pytest.mark.parametrize("name", ["index.html", "manual/docs/README.html"])
def test_distributions_contain_the_web_ui_and_the_manual(wheel_names, sdist_names, name):
    assert f"spanhouse_query/static/{name}" in wheel_names
    assert f"query/spanhouse_query/static/{name}" in sdist_names


def test_source_distribution_has_no_symbolic_links(sdist):
    with tarfile.open(sdist) as archive:
        assert [member.name for member in archive if member.issym()] == []


def test_wheel_contains_the_license(wheel_names):
    assert [name for name in wheel_names if name.endswith(".dist-info/licenses/LICENSE")] != []


def test_wheel_has_the_spanhouse_command(wheel):
    with zipfile.ZipFile(wheel) as archive:
        (entry_points,) = [name for name in archive.namelist() if name.endswith(".dist-info/entry_points.txt")]
        assert archive.read(entry_points).decode() == "[console_scripts]\nspanhouse = spanhouse_cli.main:main\n"


def test_source_distribution_contains_all_sources_but_no_tests(sdist_names):
    sources = {f"{PACKAGES[name.split('/')[0]]}/{name}" for name in package_files()}
    other_files = {"pyproject.toml", "README.md", "LICENSE", "PKG-INFO", ".gitignore", "ui/build_hook.py"}
    assert sources | other_files <= sdist_names
    assert sdist_names - sources - other_files <= {"CHANGELOG.md"}


def test_wheel_needs_none_of_our_packages_from_an_index(wheel):
    with zipfile.ZipFile(wheel) as archive:
        (metadata,) = [name for name in archive.namelist() if name.endswith(".dist-info/METADATA")]
        assert b"Requires-Dist: spanhouse" not in archive.read(metadata)

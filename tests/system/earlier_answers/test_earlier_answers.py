"""A release and this checkout get the same data, and answer alike, except for what `differences.toml` lists."""

import re
import time
import tomllib
from contextlib import contextmanager
from pathlib import Path

import httpx2
import pytest
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS

from tests.support.command import running_server
from tests.support.earlier_version import (
    FIFTH_COMMIT,
    FOURTH_COMMIT,
    SEVENTH_COMMIT,
    SIXTH_COMMIT,
    extract_earlier_source,
    provide_earlier_native,
)
from tests.support.polling import MAX_SECONDS, eventually
from tests.system.api import is_log_empty, wait_for_rollup
from tests.system.earlier_answers import saved
from tests.system.earlier_answers.comparison import Difference, compare, compare_members, read_json
from tests.system.earlier_answers.requests import list_requests, resolve
from tests.system.earlier_answers.shop import Environment

# The commit and the build cache of each release, the newest first. After a release, add it, and give its version to
# the table `unreleased` in `differences.toml`.
RELEASES = {
    "0.6.0": (SEVENTH_COMMIT, "spanhouse-seventh-native"),
    "0.5.0": (SIXTH_COMMIT, "spanhouse-sixth-native"),
    "0.4.0": (FIFTH_COMMIT, "spanhouse-fifth-native"),
    "0.3.0": (FOURTH_COMMIT, "spanhouse-fourth-native"),
}
FLAGS = ("--no-self-metrics", "--no-self-tracing", "--no-local-agent", "--metrics-segment-age=200ms")
# The data is too old for an answer to depend on the moment of its request.
AGE = 20 * MINUTE_NS
# Steps and rollups divide it in the same way at each time of day.
END_IN_HOUR = 50 * MINUTE_NS
INTENDED = tomllib.loads(Path(__file__).with_name("differences.toml").read_text())


@pytest.fixture(scope="module", params=RELEASES)
def release(request, tmp_path_factory, pytestconfig):
    """Return the version, the source and the PYTHONPATH of a release with its native module."""
    commit, cache = RELEASES[request.param]
    source = tmp_path_factory.mktemp("release")
    python_path = extract_earlier_source(source, commit)
    provide_earlier_native(source, commit, pytestconfig.cache.mkdir(cache))
    return request.param, source, python_path


@contextmanager
def connect(data_dir, **options):
    with (
        running_server("up", data_dir, *FLAGS, **options) as server,
        httpx2.Client(base_url=server.url, timeout=MAX_SECONDS, trust_env=False) as client,
    ):
        yield server, client


def store_shop(servers, end):
    exports = [export for name in ("production", "staging") for export in Environment(name, end).exports()]
    for server in servers:
        for export in exports:
            server.export(export)
    for server in servers:
        eventually(lambda server=server: is_log_empty(server))
    for server in servers:
        wait_for_rollup(server)


def compare_requests(requests, earlier, later, end):
    openapi = earlier.get("/openapi.json").json()
    refused = []
    for request in requests:
        path, parameters = resolve(request, openapi, end)
        before, after = (client.get(path, params=parameters) for client in (earlier, later))
        if not before.is_success:  # nobody relies on that
            refused.append(f"{request}: {before.text}")
        elif not after.is_success:
            yield Difference(f"{request} -> status", before.status_code, after.text)
        elif "json" in before.headers["content-type"]:
            yield from compare(read_json(before.text, end + AGE), read_json(after.text, end + AGE), f"{request} -> ")
        else:
            yield from compare(before.text.splitlines(), after.text.splitlines(), f"{request} -> lines")
    print("refused by the release:", *refused, sep="\n")
    assert len(refused) < len(requests) / 5, "the data does not fit the requests"


def compare_saved(earlier, later):
    for client in (earlier, later):
        saved.save(client)
    before, after = saved.read_results(earlier), saved.read_results(later)
    assert any(alert["is_silenced"] for alert in before["alerts"].values())
    for kind in before:
        yield from compare_members(before[kind], after[kind], f"saved -> {kind}")


def list_patterns(versions):
    return [pattern for version in versions for entry in INTENDED.get(version, ()) for pattern in entry["answers"]]


def matches(pattern, difference):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), difference.path, re.DOTALL)


@pytest.mark.slow
@pytest.mark.timeout(900)  # it runs two servers, and may build a native module
def test_answers_differ_only_as_intended(release, tmp_path):
    version, source, python_path = release
    with (
        connect(tmp_path / "earlier", cold=True, PYTHONPATH=python_path) as (earlier_server, earlier),
        connect(tmp_path / "later") as (later_server, later),
    ):
        end = (time.time_ns() - AGE - END_IN_HOUR) // HOUR_NS * HOUR_NS + END_IN_HOUR
        store_shop([earlier_server, later_server], end)
        differences = [*compare_requests(list_requests(source), earlier, later, end), *compare_saved(earlier, later)]

    versions = ["unreleased", *RELEASES]
    later_versions = versions[: versions.index(version)]
    patterns = list_patterns(later_versions)
    unlisted = [str(found) for found in differences if not any(matches(pattern, found) for pattern in patterns)]
    # The release directly before a change must show it.
    expected = list_patterns(later_versions[-1:])
    outdated = [pattern for pattern in expected if not any(matches(pattern, found) for found in differences)]
    if problems := [*unlisted, *(f"no longer differs: {pattern}" for pattern in outdated)]:
        pytest.fail("\n".join(problems), pytrace=False)


def test_each_intended_difference_has_a_version_and_a_reason():
    assert INTENDED.keys() <= {"unreleased", *list(RELEASES)[:-1]}
    for entries in INTENDED.values():
        assert all(entry["answers"] and entry["reason"] for entry in entries)


def test_added_field_is_no_difference_but_an_added_row_is_one():
    earlier = {"rows": [{"name": "a", "calls": 1, "errors": 0}, {"name": "b"}]}
    later = {"rows": [{"name": "c"}, {"name": "b", "team": "x"}, {"name": "a", "calls": 2}], "more": 1}

    paths = [difference.path for difference in compare(earlier, later, "")]

    assert paths == [".rows[a].calls", ".rows[a].errors", ".rows[c]", ".rows (order)"]

"""Damaged files as an operator meets them: the reports, `spanhouse verify`, deletions, backups and access."""

import json
import secrets
import shutil
import signal
from importlib.resources import files
from zipfile import ZipFile

import pytest
import yaml
from spanhouse_storage import DataDirectory
from spanhouse_storage.promotion.files import PromotionFiles

from tests.access.installation import PASSWORD
from tests.support.command import run_command, running_command, running_server
from tests.support.damage import active_parts, damage, largest_file
from tests.support.effort import examples
from tests.support.polling import eventually
from tests.support.spans import SECOND
from tests.system.api import wait_for_rollup
from tests.system.damaged_data import CALLS, PERSON, QUIET, create_directory, damaged_parts, send_calls
from tests.system.soak_damage import run_soak
from tests.system.test_upgrade_with_state import client_of, owner_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return create_directory(tmp_path_factory.mktemp("damage") / "original")


@pytest.fixture
def data(directory, tmp_path):
    return directory.copy(tmp_path / "data")


def first_span_part(data):
    return active_parts(data / "engine", "spans_v2")[0]


def command(data, *arguments, exit_code=0):
    result = run_command(*map(str, arguments), f"--data-dir={data}")
    assert result.returncode == exit_code, result.stdout + result.stderr
    return result.stdout + result.stderr


def search(server, directory, *days):
    return server.get_json("/api/v1/traces", limit=500, **directory.range(*days))


def find_alert(server):
    alerts = server.get_json("/prometheus/api/v1/alerts", "_spanhouse")["data"]["alerts"]
    return next((alert for alert in alerts if alert["labels"]["alertname"] == "SpanhouseDataDamaged"), None)


def write_fast_rule(directory):
    """Return an alerting file with the built-in rule, which is otherwise evaluated every two minutes."""
    groups = yaml.safe_load((files("spanhouse_alerting") / "rules/spanhouse.yaml").read_text())["groups"]
    rules = [rule for group in groups for rule in group["rules"] if rule["alert"] == "SpanhouseDataDamaged"]
    (directory / "rules.yaml").write_text(
        yaml.safe_dump({"groups": [{"name": "fast", "interval": "1s", "query_offset": "0s", "rules": rules}]})
    )
    (path := directory / "alerting.yaml").write_text(
        "builtin_rules: false\ntenants: {_spanhouse: {rule_files: [rules.yaml]}}"
    )
    return path


def test_unreadable_part_is_reported_and_repaired_while_the_server_runs(directory, data, tmp_path):
    part = first_span_part(data)
    damage(largest_file(part), "zeroed", 0)
    options = "--no-local-agent", "--self-metrics-interval=1s", f"--alerting-file={write_fast_rule(tmp_path)}"
    with running_server("up", data, *options) as server:
        (found,) = eventually(lambda: damaged_parts(server))
        assert (found["part"], found["state"], found["rows"]) == (part.name, "unreadable", 2 * CALLS)
        assert (int(found["from"]), int(found["to"])) == (directory.days[0], directory.days[0] + CALLS // 10 * SECOND)
        assert found["message"] in server.log
        assert found["message"] in command(data, "status")
        assert found["message"][1:] in command(data, "verify", exit_code=1)
        status, body = server.get(f"/api/v1/traces/{directory.trace_id}")
        assert (status, json.loads(body)["type"]) == (503, "store-damaged")
        assert "verify --repair" in command(data, "delete", "--where", PERSON, "--yes", exit_code=1)

        assert "Parts set aside or missing: 1." in command(data, "verify", "--repair")

        status, body = server.get(f"/api/v1/traces/{directory.trace_id}")
        assert (status, b"damaged or missing" in body) == (404, True)
        assert search(server, directory, 0)["meta"]["damage"]["tables"] == [found["table"]]
        assert len((intact := search(server, directory, 1))["traces"]) == CALLS
        assert intact["meta"]["damage"] is None
        with client_of(server) as client:
            assert (
                "damaged" in client.get(f"/api/v1/traces/{intact['traces'][0]['trace_id']}").headers["Spanhouse-Damage"]
            )
            for day, is_damaged in ((0, True), (1, False)):
                start, end = directory.days[day], directory.days[day] + 60 * SECOND
                for response in (
                    client.get(f"/tempo/api/search?start={start // SECOND}&end={end // SECOND}"),
                    client.get(f"/api/traces?service=stock&start={start // 1000}&end={end // 1000}"),
                ):
                    assert (response.status_code, "damaged" in response.headers.get("Warning", "")) == (200, is_damaged)
            for path in ("/api/traces", "/api/v3/traces", "/tempo/api/v2/traces"):
                assert "damaged" in client.get(f"{path}/{intact['traces'][0]['trace_id']}").headers["Warning"]
        for path in ("/prometheus/api/v1/query", "/loki/api/v1/query"):
            query = "up" if "prom" in path else 'sum(count_over_time({service_name="stock"}[5d]))'
            assert "damaged or missing" in server.get_json(path, query=query)["warnings"][0]
        send_calls(server, directory.days[0] + 30 * SECOND)
        eventually(lambda: len(search(server, directory, 0)["traces"]) == CALLS)
        wait_for_rollup(server)
        alert = eventually(lambda: find_alert(server))
        assert alert["labels"]["table"] == found["table"]
        assert (
            f"They have {2 * CALLS} rows from {alert['labels']['time_range']}." in alert["annotations"]["description"]
        )
        assert alert["labels"]["time_range"] in found["message"]

        assert f"The part {part.name}" in command(data, "delete", "--where", PERSON, "--dry-run")
        assert list(part.parent.glob("detached/*"))
        assert "damaged parts: 1" in command(data, "delete", "--where", PERSON, "--yes")
        assert not list(part.parent.glob(f"**/{part.name}"))
        assert [each["state"] for each in damaged_parts(server)] == ["missing"]

        assert "add --yes" in command(data, "verify", "--discard", exit_code=1)
        command(data, "verify", "--discard", "--yes")
        assert damaged_parts(server) == []
        eventually(lambda: b"spanhouse_damaged_parts 0.0" in server.get("/metrics")[1])
        eventually(lambda: find_alert(server) is None)


def test_part_with_damaged_times_is_reported_before_a_query_skips_it(directory, data):
    (times,) = first_span_part(data).glob("minmax_*.idx")
    damage(times, "zeroed", 0)

    with running_server("up", data, *QUIET) as server:
        assert server.log.index("cannot be read") < server.log.index("ready")
        assert search(server, directory, 0)["meta"]["damage"]


def test_backup_of_a_damaged_store_keeps_the_complete_one(directory, data, tmp_path):
    complete, incomplete = tmp_path / "nightly.zip", tmp_path / "nightly.incomplete.zip"
    command(data, "backup", complete)
    content, part = complete.read_bytes(), first_span_part(data)
    damage(largest_file(part), "zeroed")

    assert f"the backup lacks data: the part {part.name}" in command(data, "backup", complete, exit_code=1)
    assert complete.read_bytes() == content

    restored = tmp_path / "restored"
    assert "--skip-damaged" in command(restored, "restore", incomplete, exit_code=1)
    assert f"Warning: the part {part.name}" in command(restored, "restore", incomplete, "--skip-damaged")
    with running_server("up", restored, *QUIET) as server:
        answer = search(server, directory)
        assert (len(answer["traces"]), bool(answer["meta"]["damage"])) == (CALLS, True)


def test_restore_leaves_out_a_part_that_was_damaged_in_the_backup(data, tmp_path):
    backup, file = tmp_path / "backup.zip", largest_file(first_span_part(data))
    command(data, "backup", backup)
    with ZipFile(backup) as archive:
        member = archive.getinfo(str(file.relative_to(data)))
    with backup.open("r+b") as content:
        content.seek(member.header_offset + member.file_size // 2)
        content.write(bytes(16))

    assert "--skip-damaged" in command(tmp_path / "new", "restore", backup, exit_code=1)
    assert f"the part {file.parent.name}" in command(tmp_path / "new", "restore", backup, "--skip-damaged")
    assert "Damaged parts: 1." in command(tmp_path / "new", "verify", exit_code=1)


def test_promotion_waits_until_the_loss_is_accepted(data, clickhouse, tmp_path):
    damage(largest_file(first_span_part(data)), "zeroed")
    arguments = "promote", f"--data-dir={data}", *clickhouse.flags(f"test_{secrets.token_hex(6)}", tmp_path)

    with running_command(log := tmp_path / "log", *arguments):
        eventually(lambda: "cannot be read; the move waits for `spanhouse verify --discard`" in log.read_text())

    assert not PromotionFiles(DataDirectory(data)).read_progress().has_switched


def sign_in(server, **credentials):
    with client_of(server) as client:
        return client.post("/api/v1/sign-in", json=credentials).status_code


def test_lost_revocation_stops_spanhouse_until_all_tokens_are_revoked(directory, data, tmp_path):
    with running_server("up", data, *QUIET) as server, owner_of(server) as owner:
        earlier = (data / "engine/access_parts.json").read_bytes()
        owner.delete("/api/v1/tokens/grafana").raise_for_status()
        eventually(lambda: (data / "engine/access_parts.json").read_bytes() != earlier)
        server.stop(signal.SIGKILL)
    shutil.rmtree(newest := active_parts(data / "engine", "access_tokens")[-1])
    for source in newest.parent.glob(f"all_{newest.name.split('_')[2]}_*"):  # if it was merged
        shutil.rmtree(source)

    for arguments in (("up", "--http=127.0.0.1:0"), ("backup", tmp_path), ("tokens", "list")):
        ports = ("--otlp-grpc=127.0.0.1:0", "--otlp-http=127.0.0.1:0") * (arguments[0] == "up")
        assert "revoked credentials could work again" in command(data, *arguments, *ports, exit_code=1)
    assert "revokes all API tokens, agents' tokens" in command(data, "verify", "--repair", exit_code=1)
    command(data, "verify", "--repair", "--yes")

    with running_server("up", data, *QUIET) as server:
        assert [sign_in(server, token=token) for token in directory.state.tokens.values()] == [401, 401]
        assert sign_in(server, name="ada", password=PASSWORD) == 204
        assert damaged_parts(server) == []


def test_damaged_users_are_disabled_and_lose_their_passwords(directory, data):
    command(data, "users", "disable", "ada")
    damage(largest_file(active_parts(data / "engine", "access_users")[-1]), "zeroed", 0)

    assert "disables all users" in command(data, "verify", "--repair", "--yes")

    with running_server("up", data, *QUIET) as server:
        assert sign_in(server, name="ada", password=PASSWORD) == 401
        assert sign_in(server, token=directory.state.tokens["grafana"]) == 204


def test_random_damage_gives_complete_answers_or_is_reported(directory, tmp_path):
    outcomes, failures = run_soak(tmp_path, directory, examples(6), seed=2)

    assert failures == []
    assert outcomes.total() == examples(6)

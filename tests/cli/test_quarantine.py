import json
import re

import pytest
from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_storage.ingest.frame import encode_frame

from tests.support.command import invoke_command, running_server
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.spans import frame, request, span

VALID, INVALID = "00000000000000000001-aaaaaaaa", "00000000000000000002-bbbbbbbb"
DAMAGED = "00000000000000000003-cccccccc-0"
VALID_BODY = request({"web": [span("page", trace_id=b"t" * 16, span_id=b"s" * 8)]}).SerializeToString()
INVALID_BODY = b"\x0a\x05\x0a\x03\x0a\x01\xff"


@pytest.fixture
def data_dir(tmp_path):
    """Return a data directory with three quarantined entries, of which only one can be stored."""
    path = tmp_path / "data"
    path.mkdir()
    quarantine = Quarantine(path / "quarantine" / "traces")
    quarantine.open()
    invalid_frame = encode_frame("acme", 1, INVALID_BODY, items=1)
    for name, data in ((VALID, frame(VALID_BODY, tenant="acme")), (INVALID, invalid_frame)):
        quarantine.add(
            f"{name}.frame", data, kind=QuarantineKind.REFUSED, reason="full disk", requests={"acme": 1}, items=1
        )
    quarantine.add(f"{DAMAGED}.torn", b"rubbish" * 100, kind=QuarantineKind.DAMAGED, reason="bad sector")
    return path


def quarantine(data_dir, *arguments, exit_code=0):
    """Return the output of `spanhouse quarantine`."""
    result = invoke_command("quarantine", *arguments, f"--data-dir={data_dir}")
    assert result.returncode == exit_code, (result.stdout, result.stderr)
    return result.stdout + result.stderr


def list_ids(data_dir):
    return [entry["id"] for entry in json.loads(quarantine(data_dir, "list", "--json"))]


def count_spans(server):
    return json.loads(server.get("/api/v1/status")[1])["store"]["spans"]


def test_list_contains_all_entries_with_their_reasons(data_dir):
    head, valid, invalid, damaged = [re.split(r"\s{2,}", line) for line in quarantine(data_dir, "list").splitlines()]
    assert head == ["ID", "WHEN", "TENANT", "SIGNAL", "ITEMS", "SIZE", "REASON"]
    assert (valid[0], *valid[2:5], valid[6]) == (VALID, "acme", "traces", "1", "refused: full disk")
    assert invalid[0] == INVALID
    assert (damaged[0], *damaged[2:5], damaged[6]) == (DAMAGED, "?", "traces", "?", "damaged: bad sector")


def test_directory_without_quarantine_is_empty(tmp_path):
    assert quarantine(tmp_path / "absent", "list") == "The quarantine is empty.\n"


def test_entries_without_valid_description_are_listed(data_dir):
    (data_dir / "quarantine" / "traces" / f"{VALID}.json").unlink()
    (data_dir / "quarantine" / "traces" / f"{INVALID}.json").write_text("{")
    assert sorted(list_ids(data_dir)) == [VALID, INVALID, DAMAGED]
    assert "unknown" in quarantine(data_dir, "show", VALID)


def test_show_prints_requests_as_otlp_json(data_dir):
    output = quarantine(data_dir, "show", VALID)
    assert "full disk" in output
    assert "tenant acme" in output
    document = json.loads(output[output.index("\n{") :])
    (shown_span,) = document["resourceSpans"][0]["scopeSpans"][0]["spans"]
    ids = (shown_span["traceId"], shown_span["spanId"])
    assert (*ids, shown_span["name"]) == ((b"t" * 16).hex(), (b"s" * 8).hex(), "page")


def test_show_prints_invalid_data_in_hexadecimal(data_dir):
    assert INVALID_BODY.hex(" ") in quarantine(data_dir, "show", INVALID)
    output = quarantine(data_dir, "show", DAMAGED)
    assert b"rubbishrubbishru".hex(" ") in output
    assert "188 more bytes" in output


@pytest.mark.parametrize("subcommand", ["show", "retry", "drop"])
def test_unknown_id_is_an_error(data_dir, subcommand):
    assert "is not in quarantine" in quarantine(data_dir, subcommand, "nonsense", exit_code=1)


@pytest.mark.parametrize("subcommand", ["retry", "drop"])
def test_either_ids_or_all_must_be_given(data_dir, subcommand):
    assert "--all" in quarantine(data_dir, subcommand, exit_code=2)
    assert "--all" in quarantine(data_dir, subcommand, "--all", VALID, exit_code=2)


def test_damaged_entry_cannot_be_retried(data_dir):
    assert "damaged" in quarantine(data_dir, "retry", DAMAGED, exit_code=1)
    assert len(list_ids(data_dir)) == 3


def test_partially_stored_entry_cannot_be_retried(data_dir):
    name = "00000000000000000004-dddddddd"
    Quarantine(data_dir / "quarantine" / "traces").add(
        f"{name}.frame", frame(VALID_BODY), kind=QuarantineKind.PARTIAL, reason="a view"
    )
    assert "stored again" in quarantine(data_dir, "retry", name, exit_code=1)


def test_drop_requires_confirmation(data_dir):
    assert "Delete 1" in quarantine(data_dir, "drop", VALID, exit_code=1)
    assert len(list_ids(data_dir)) == 3
    assert "deleted" in quarantine(data_dir, "drop", VALID, "--yes")
    assert list_ids(data_dir) == [INVALID, DAMAGED]
    quarantine(data_dir, "drop", "--all", "--yes")
    assert list((data_dir / "quarantine" / "traces").iterdir()) == []


@pytest.mark.slow
def test_retried_entry_is_stored_by_the_next_server(data_dir):
    assert "when Spanhouse starts" in quarantine(data_dir, "retry", VALID)
    assert "retry pending" in quarantine(data_dir, "list")
    quarantine(data_dir, "retry", VALID)
    copy_schema(data_dir / "engine", retention=True)
    with running_server("up", data_dir, "--no-self-tracing") as server:
        eventually(lambda: VALID not in list_ids(data_dir))
        eventually(lambda: count_spans(server) == 1)
        assert list_ids(data_dir) == [INVALID, DAMAGED]
        assert not (data_dir / "quarantine" / "traces" / f"{VALID}.json").exists()


@pytest.mark.slow
def test_running_server_stores_a_retried_entry_once(data_dir):
    copy_schema(data_dir / "engine", retention=True)
    with running_server("up", data_dir, "--no-self-tracing") as server:
        headers = {"content-type": "application/x-protobuf", "x-scope-orgid": "acme"}
        assert server.post("/v1/traces", request({"web": [span()]}).SerializeToString(), headers)[0] == 200
        eventually(lambda: count_spans(server) == 1)
        assert f"{VALID}: stored" in quarantine(data_dir, "retry", VALID)
        output = quarantine(data_dir, "retry", "--all", exit_code=1)
        assert f"{INVALID}: failed again (refused:" in output
        assert (count_spans(server), list_ids(data_dir)) == (2, [DAMAGED, INVALID])
        metrics = server.get("/metrics")[1].decode()
        assert 'spanhouse_frames_quarantined_total{reason="refused",tenant="acme"} 1.0' in metrics

"""Startup recovers the segments of an earlier process, and moves damaged data to quarantine."""

import errno
import json
import os

import pytest
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_collector.write_ahead_log.recovery import recover_segments
from spanhouse_collector.write_ahead_log.replacement import split_segment
from spanhouse_storage.ingest.frame import Frame, encode_frame, scan

from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.support.spans import frame

TOKEN = "00000000000000000001-aaaaaaaa"


@pytest.fixture
def directory(tmp_path):
    path = tmp_path / "data" / "log" / "traces"
    path.mkdir(parents=True)
    return path


@pytest.fixture
def quarantine(tmp_path):
    quarantine = Quarantine(tmp_path / "data" / "quarantine" / "traces")
    quarantine.open()
    return quarantine


def recover(directory, quarantine):
    """Return the recovered segments, and all frames."""
    frames = []
    return list(recover_segments(directory, quarantine, frames.append)), frames


def damaged_ranges(quarantine):
    return [path.read_bytes() for path in quarantine.directory.glob("*.torn")]


def test_only_the_damaged_frame_is_removed(directory, quarantine):
    frames = [frame(request_body(str(index))) for index in range(10)]
    damaged_frame = bytearray(frames[3])
    damaged_frame[-1] ^= 1
    path = directory / f"{TOKEN}.frames"
    path.write_bytes(b"".join([*frames[:3], damaged_frame, *frames[4:]]))
    (recovered,), recovered_frames = recover(directory, quarantine)
    content = b"".join(frames[:3] + frames[4:])
    assert path.read_bytes() == content
    assert (recovered.frames, recovered.segment.size, recovered.segment.items) == (9, len(content), 9)
    assert len(recovered_frames) == 9
    assert damaged_ranges(quarantine) == [damaged_frame]
    (metadata_path,) = quarantine.directory.glob("*.json")
    assert "checksum" in json.loads(metadata_path.read_text())["reason"]
    assert recover(directory, quarantine)[0][0].damage == []


def test_frame_with_invalid_tenant_is_damaged(directory, quarantine):
    data = bytearray(frame(request_body(), tenant="acme"))
    data[data.index(b"acme")] = 0xFF
    (directory / f"{TOKEN}.frames").write_bytes(bytes(data) + frame(request_body("valid")))
    (recovered,), _ = recover(directory, quarantine)
    assert (recovered.frames, len(recovered.damage)) == (1, 1)


def test_frame_with_changed_tenant_is_damaged(directory, quarantine):
    data = frame(request_body(), tenant="acme").replace(b"acme", b"bcme")
    (directory / f"{TOKEN}.frames").write_bytes(data)
    (recovered,), frames = recover(directory, quarantine)
    assert (recovered.frames, frames) == (0, [])
    assert list(directory.iterdir()) == []
    assert damaged_ranges(quarantine) == [data]


def test_damage_stays_in_the_log_if_the_quarantine_fails(directory, quarantine, monkeypatch):
    path = directory / f"{TOKEN}.frames"
    data = frame(request_body("valid")) + frame(request_body("truncated"))[:-1]
    path.write_bytes(data)
    with monkeypatch.context() as patch:
        fail_calls(patch, Quarantine, "add")
        assert recover(directory, quarantine)[0] == []
    assert path.read_bytes() == data
    assert recover(directory, quarantine)[0][0].frames == 1


def test_halves_are_ignored_while_their_original_exists(directory, quarantine):
    single, first, second = (frame(request_body(name)) for name in ("single", "first", "second"))
    (directory / f"{TOKEN}.frames").write_bytes(first + second)
    (directory / f"{TOKEN}-a.frames").write_bytes(first)
    (directory / f"{TOKEN}-b.frames.tmp").write_bytes(second[:10])
    (directory / "00000000000000000002-bbbbbbbb-a.frames").write_bytes(single)
    recovered_segments, _ = recover(directory, quarantine)
    assert [(recovered.segment.token, recovered.frames) for recovered in recovered_segments] == [
        (TOKEN, 2),
        ("00000000000000000002-bbbbbbbb-a", 1),
    ]
    assert len(list(directory.iterdir())) == 2


def test_failed_split_leaves_the_original_only(directory, quarantine, monkeypatch):
    path = directory / f"{TOKEN}.frames"
    path.write_bytes(frame(request_body("first")) + frame(request_body("second")))
    data = memoryview(path.read_bytes())
    frames = [part for part in scan(data) if isinstance(part, Frame)]
    original_fsync, calls = os.fsync, iter(range(9))

    def fail_for_second_half(descriptor):
        if next(calls) == 2:  # the first half takes two: for the file and the directory
            raise OSError(errno.ENOSPC, "No space left on device")
        original_fsync(descriptor)

    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", fail_for_second_half)
        with pytest.raises(OSError, match="No space left"):
            split_segment(Segment(path, len(data), 2), data, frames)

    assert list(directory.iterdir()) == [path]
    path.unlink()
    assert recover(directory, quarantine) == ([], [])


def test_quarantine_is_readable_by_its_owner_only(directory, quarantine):
    (directory / f"{TOKEN}.frames").write_bytes(frame(request_body())[:-1])
    recover(directory, quarantine)
    assert quarantine.directory.stat().st_mode & 0o777 == 0o700
    assert {path.stat().st_mode & 0o777 for path in quarantine.directory.iterdir()} == {0o600}


def test_all_frames_of_a_large_segment_are_recovered(directory, quarantine):
    (directory / f"{TOKEN}.frames").write_bytes(encode_frame("t", 1, b"", items=1) * 2000)
    (recovered,), frames = recover(directory, quarantine)
    assert (len(frames), recovered.frames, recovered.segment.items) == (2000, 2000, 2000)


@pytest.mark.slow
@pytest.mark.anyio
async def test_startup_stores_valid_frames_of_a_truncated_segment(start, directory, quarantine, caplog):
    truncated_frame = frame(request_body("truncated"))[:-1]
    valid_frames = frame(request_body("a")) + frame(request_body("b"))
    (directory / "00000000000000000001-11111111.frames").write_bytes(valid_frames + truncated_frame)
    (directory / "00000000000000000002-22222222.frames").write_bytes(b"")
    caplog.set_level("INFO")
    async with start() as running:
        await running.wait_for_spans(2)
        await running.wait_for_empty_log()
    assert list(directory.iterdir()) == []
    assert "recovered 2 requests" in caplog.text
    assert damaged_ranges(quarantine) == [truncated_frame]


def test_emptied_segment_is_reported(directory, quarantine, caplog):
    path = directory / f"{TOKEN}.frames"
    path.touch()

    assert recover(directory, quarantine) == ([], [])

    assert (path.exists(), f"segment {path.name}: is empty" in caplog.text) == (False, True)

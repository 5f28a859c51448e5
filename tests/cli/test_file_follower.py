"""Files that match a pattern are identified by their content."""

import bz2
import gzip
import lzma
import os
import random
import shutil

import pytest
from compression import zstd
from spanhouse_cli import followed_file
from spanhouse_cli.file_follower import FileFollower
from spanhouse_cli.line_positions import PositionStore

from tests.cli.test_line_forwarder import Sender
from tests.cli.test_line_sources import append

pytestmark = pytest.mark.slow


class Command:
    def __init__(self, directory, restarts):
        self.directory = directory
        self.restarts = restarts
        self.sender = Sender()
        self.follower = None

    def read(self, rounds=4, skips_existing=False):
        if self.restarts or not self.follower:
            self.kill()
            self.store = PositionStore(self.directory / "positions", [])
            names = [self.directory / "*.log*"]
            self.follower = FileFollower(names, self.sender, self.store, skips_existing=skips_existing)
        self.sender.batches.clear()
        for _ in range(rounds):
            self.follower.forward(is_last_round=False)
        return " ".join(self.sender.batches).split()

    def kill(self):
        if self.follower:
            os.close(self.store._lock_file)
            for file in self.follower._files.values():
                file._close()


@pytest.fixture(params=["running", "restarted"])
def command(request, tmp_path, monkeypatch):
    monkeypatch.setattr(followed_file, "_COPY_SECONDS", float("inf"))
    command = Command(tmp_path, restarts=request.param == "restarted")
    yield command
    command.kill()


@pytest.fixture
def path(tmp_path, command):
    path = tmp_path / "app.log"
    path.write_text("one\n")
    assert command.read() == ["one"]
    return path


@pytest.mark.parametrize("rotate", [shutil.move, shutil.copy])
@pytest.mark.parametrize("name", ["app.log.1", "app.2026-01-31.log"])
def test_rotated_file_is_not_sent_again(command, path, rotate, name):
    append(path, b"two\n")
    rotate(path, path.with_name(name))
    assert command.read() == ["two"]
    path.write_text("three\n")
    assert command.read() == ["three"]
    append(path.with_name(name), b"late\n")
    assert (command.read(), command.read()) == (["late"], [])


@pytest.mark.parametrize("truncates", [False, True])
@pytest.mark.parametrize(("codec", "suffix"), [(gzip, "gz"), (zstd, "zst"), (bz2, "bz2"), (lzma, "xz")])
def test_rest_of_a_file_is_sent_after_it_was_compressed(command, path, monkeypatch, codec, suffix, truncates):
    monkeypatch.setattr(followed_file, "CHUNK_BYTES", 4)
    append(path, b"two\nsix\n")
    path.with_name(f"app.log.0.{suffix}").write_bytes(codec.compress(b"damaged\n")[:-5])
    path.with_name(f"app.log.1.{suffix}").write_bytes(codec.compress(path.read_bytes()))
    if not truncates:
        path.unlink()
    path.write_text("ten\n")
    assert [line for _ in range(5) for line in command.read(rounds=1)] == ["two", "six", "ten"]


def test_carriage_returns_within_a_line_do_not_divide_it(command, path):
    append(path, b"first\n")
    command.read()
    append(path, b"10%\r20%\r30%")
    assert command.read() == []


def test_broken_link_is_reported_and_read_once_it_works(command, path, capsys):
    path.with_name("pod.log").symlink_to("target")
    assert command.read() == []
    assert capsys.readouterr().err.count("pod.log is a link to a missing") == 1
    path.with_name("target").write_text("two\n")
    assert command.read() == ["two"]


def test_longer_copy_continues_the_file_that_it_replaces(command, path):
    path.with_name("new").write_text("one\ntwo\n")
    path.with_name("new").replace(path)
    assert command.read() == ["two"]


def test_files_with_equal_beginnings_are_sent_completely(command, path):
    path.with_name("equal.log").write_text("one\n")
    path.with_name("app-2.log").write_text("one\ntwo\n")
    assert command.read() == ["one", "two", "one"]
    path.rename(path.with_name("app.log.1"))
    path.write_text("one\nthree\n")
    assert command.read() == ["one", "three"]


def test_copy_is_sent_if_its_original_stays(command, path, monkeypatch):
    shutil.copy(path, path.with_name("app-2.log"))
    assert command.read() == []
    monkeypatch.setattr(followed_file, "_COPY_SECONDS", 0)
    assert command.read() == ["one"]


def test_same_inode_with_another_beginning_is_another_file(command, path):
    append(path, b"same\n" * 100)
    command.read()
    path.write_text("new\n" + "same\n" * 100)
    assert command.read() == ["new"] + ["same"] * 100


def test_new_file_may_repeat_a_short_deleted_one(command, path):
    path.unlink()
    assert command.read() == []
    path.with_name("next.log").write_text("one\n")
    os.utime(path.with_name("next.log"), (1, 1))
    assert command.read() == ["one"]


def test_deleted_file_is_read_while_its_writer_continues(command, path):
    command.restarts = False
    with path.open("ab", buffering=0) as file:
        path.unlink()
        assert command.read() == []
        file.write(b"two\n")
    assert command.read() == ["two"]
    path.write_text("one\ntwo\n")
    os.utime(path, (1, 1))
    assert command.read() == ["one", "two"]


def test_unreadable_file_is_reported_and_retried(command, path, capsys):
    path.rename(path.with_name("rotated"))
    path.write_text("two\n", "utf-16")
    path.with_name("other.log").write_text("other\n")
    assert command.read() == ["other"]
    assert capsys.readouterr().err.count(f"Cannot read {path}") == 1
    path.unlink()
    path.write_text("two\n")
    assert command.read() == ["two"]


@pytest.mark.parametrize("codec", [gzip, bz2, lzma])
def test_compressed_file_of_any_name_is_not_sent(command, path, codec, capsys):
    path.with_name("app.log.1.tmp").write_bytes(codec.compress(b"one\n") + b"\n")
    shutil.make_archive(path.with_name("app.log.2"), "zip", path.parent, path.name)
    append(path, b"two\n")
    assert command.read() == ["two"]
    assert capsys.readouterr().err.count("it is compressed") == 1


def test_later_files_are_not_skipped_and_deleted_ones_are_released(command, tmp_path, monkeypatch):
    monkeypatch.setattr(followed_file, "_DELETED_SECONDS", 0)
    command.restarts = False
    (tmp_path / "old.log").write_text("old\n")
    (tmp_path / "empty.log").touch()
    assert command.read(skips_existing=True) == []
    for name in ("empty.log", "new.log", "packed.log.gz"):
        (tmp_path / name).write_text(name)
    command.read()
    for path in tmp_path.glob("*.log"):
        path.unlink()
    assert command.read() == ["empty.log", "new.log"]
    assert [file.name for file in (tmp_path / "positions").iterdir()] == ["lock"]


@pytest.mark.parametrize("seed", range(5))
def test_each_line_is_sent_once_during_random_rotations(command, path, seed):
    generator = random.Random(seed)
    written, sent, rotations = [], [], 0
    for step in range(30):
        lines = [f"{step}-{number}" for number in range(generator.choice([0, 1, 300]))]
        append(path, "".join(f"{line}\n" for line in lines).encode())
        written += lines
        if generator.random() < 0.3:
            for number in range(rotations, 0, -1):
                path.with_name(f"app.log.{number}").rename(path.with_name(f"app.log.{number + 1}"))
            rotations += 1
            generator.choice([shutil.move, shutil.copy])(path, path.with_name("app.log.1"))
            sent += command.read(generator.randrange(2))
            path.write_text("")
        sent += command.read(generator.randrange(3))
    assert sorted(sent + command.read(10)) == sorted(written)

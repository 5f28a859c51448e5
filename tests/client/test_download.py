"""Exports from a server whose responses break off."""

import os
import socket
import struct
from contextlib import contextmanager
from threading import Thread

import pytest
from spanhouse_client import ApiError, Spanhouse

CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nPAR1\r\n"


@contextmanager
def answering(response, *, resets=False):
    """Yield a client of a server that answers one request with these bytes, and closes the connection."""

    def answer():
        connection, _ = listener.accept()
        with connection:
            connection.recv(65536)
            connection.sendall(response)
            if resets:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = Thread(target=answer, daemon=True)
        thread.start()
        yield Spanhouse(f"http://127.0.0.1:{listener.getsockname()[1]}")
        thread.join()


def test_complete_export_replaces_the_file(tmp_path):
    (path := tmp_path / "spans.parquet").write_text("old")

    with answering(CHUNKED + b"0\r\n\r\n") as spanhouse:
        spanhouse.export(str(path))

    assert (list(tmp_path.iterdir()), path.read_bytes()) == ([path], b"PAR1")


@pytest.mark.parametrize("resets", [False, True])
@pytest.mark.parametrize(
    "response", [CHUNKED, CHUNKED + b"9\r\nPA", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nPAR1"]
)
def test_interrupted_export_changes_no_file(tmp_path, response, resets):
    (path := tmp_path / "spans.parquet").write_text("old")

    with answering(response, resets=resets) as spanhouse, pytest.raises(ConnectionError):
        spanhouse.export(path)

    assert (list(tmp_path.iterdir()), path.read_text()) == ([path], "old")


def test_refused_export_leaves_no_file(tmp_path):
    with answering(b"HTTP/1.1 403 Forbidden\r\n\r\n") as spanhouse, pytest.raises(ApiError):
        spanhouse.export(tmp_path / "spans.jsonl")

    assert list(tmp_path.iterdir()) == []


def test_unknown_suffix_needs_a_format(tmp_path):
    with pytest.raises(ValueError, match='pass format="parquet"'):
        Spanhouse("http://127.0.0.1:1").export(tmp_path / "spans.csv")


def test_export_follows_a_link_and_replaces_no_pipe(tmp_path):
    (tmp_path / "link.parquet").symlink_to("spans.parquet")
    os.mkfifo(tmp_path / "pipe.parquet")

    with answering(CHUNKED + b"0\r\n\r\n") as spanhouse:
        spanhouse.export(tmp_path / "link.parquet")
    with answering(CHUNKED + b"0\r\n\r\n") as spanhouse, pytest.raises(OSError, match="no regular file"):
        spanhouse.export(tmp_path / "pipe.parquet")

    assert (tmp_path / "spans.parquet").read_bytes() == b"PAR1"

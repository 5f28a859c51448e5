"""The steps between reading and sending lines: waiting for the rest of a stack trace, and saving the position."""

from __future__ import annotations

import time
from dataclasses import replace

import click
from spanhouse_runtime.stack_traces import MAX_MESSAGE_LINES

from spanhouse_cli.line_positions import Position, PositionStore
from spanhouse_cli.line_sender import LineSender, find_batch_end
from spanhouse_cli.line_sources import CHUNK_BYTES, LineSource, check_encoding

_HOLD_SECONDS = 0.5


class LineForwarder:
    """Passes the lines of one source to the sender."""

    def __init__(self, source: LineSource, sender: LineSender, store: PositionStore | None = None) -> None:
        self.source = source
        self._sender = sender
        self._store = store
        self._position = source.position
        self._saved_position: Position | None = None
        self._has_save_failed = False
        self._last_line_at = time.monotonic()
        self._save()  # where --skip-existing began, even if an outage keeps this file from being read

    def forward(self, *, is_last_round: bool) -> int:
        """Read once, send what is complete, and return the number of bytes read. Raises CommandError and OSError."""
        self._send_batch()  # that of an earlier run
        new_lines = self.source.read()
        if is_last_round:
            new_lines += self.source.flush()
        if new_lines:
            check_encoding(new_lines[0], self.source.path)
            self._last_line_at = time.monotonic()
        lines = self._position.held_lines + new_lines
        end = len(lines) if is_last_round else self._count_complete(lines)
        self._position.batch, self._position.held_lines = lines[:end], lines[end:]
        self._position.batch_time = time.time_ns() if end else 0
        self._save()
        self._send_batch()
        return sum(map(len, new_lines))

    def _count_complete(self, lines: list[bytes]) -> int:
        """Return how many lines can be sent, because no later line will be joined to them."""
        is_quiet = time.monotonic() - self._last_line_at >= _HOLD_SECONDS
        if is_quiet or self.source.has_ended or not self._sender.joins_lines:
            return len(lines)
        held_count = len(self._position.held_lines)
        if held_count == len(lines):
            return 0
        # The newest lines may turn out to be the beginning of a stack trace.
        end = find_batch_end(lines, max(held_count, len(lines) - MAX_MESSAGE_LINES))
        return end if sum(map(len, lines[end:])) < CHUNK_BYTES else len(lines)

    def _send_batch(self) -> None:
        if self._position.batch:
            self._sender.send(self.source, self._position.batch, self._position.batch_time)
            self._position.batch, self._position.batch_time = [], 0
            self._save()

    def _save(self) -> None:
        if not self._store or not self.source.path or self._position == self._saved_position:
            return
        try:
            self._store.save(self.source.path, self._position)
        except OSError as error:  # logs are needed most when the disk is full
            if not self._has_save_failed:
                click.echo(f"Cannot save the position of {self.source.path}: {error}. Sending continues.", err=True)
            self._has_save_failed = True
        else:
            self._saved_position, self._has_save_failed = replace(self._position), False

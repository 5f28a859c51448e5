"""The steps between reading and sending lines: waiting for the rest of a record, and saving the position."""

import time
from dataclasses import replace

import click

from spanhouse_cli.line_batches import count_complete, find_batch_end
from spanhouse_cli.line_positions import Position, PositionStore
from spanhouse_cli.line_sender import LineSender
from spanhouse_cli.line_sources import CHUNK_BYTES, LineSource

_MAX_HELD_BYTES = 2 * CHUNK_BYTES


class LineForwarder:
    """Passes the lines of one source to the sender."""

    def __init__(self, source: LineSource, sender: LineSender, store: PositionStore | None = None) -> None:
        self.source = source
        self._sender = sender
        self._store = store
        self._position = source.position
        self._saved_position: Position | None = None
        self._has_save_failed = False
        self._read_times = [time.monotonic()] * len(self._position.held_lines)

    @property
    def has_ended(self) -> bool:
        return self.source.has_ended

    def forward(self, *, is_last_round: bool) -> int:
        """Read once, send what is complete, and return the number of bytes read. Raises CommandError and OSError."""
        self._send_batch()  # that of an earlier run
        new_lines = []
        try:
            new_lines = self.source.read()
        finally:  # held lines do not wait for a file that has become unreadable
            if is_last_round:
                new_lines += self.source.flush()
            self._send_complete(new_lines, is_last_round=is_last_round)
        return sum(map(len, new_lines))

    def _send_complete(self, new_lines: list[bytes], *, is_last_round: bool) -> None:
        now = time.monotonic()
        lines = self._position.held_lines + new_lines
        self._read_times += [now] * len(new_lines)
        end = len(lines) if is_last_round or self.has_ended else self._count_complete(lines, now)
        del self._read_times[:end]
        self._position.batch, self._position.held_lines = lines[:end], lines[end:]
        self._position.batch_time = time.time_ns() if end else 0
        self.save()
        self._send_batch()

    def _count_complete(self, lines: list[bytes], now: float) -> int:
        ages = [now - read_time for read_time in self._read_times]
        end = count_complete(lines, ages, joins_traces=self._sender.joins_lines)
        if sum(map(len, lines[end:])) < _MAX_HELD_BYTES:
            return end
        return find_batch_end(lines, len(lines) // 2) or len(lines)

    def _send_batch(self) -> None:
        if self._position.batch:
            self._sender.send(self.source, self._position.batch, self._position.batch_time)
            self._position.batch, self._position.batch_time = [], 0
            self.save()

    def save(self) -> None:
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

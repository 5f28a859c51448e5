"""Conversion of a target's responses to samples. Series are cached by their text, so only new ones are parsed."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.delivery.encoding import Header, Series, encode_header, encode_sample, encode_series
from spanhouse_agent.prometheus import exposition
from spanhouse_agent.prometheus.target import Target

_TAB = ord("\t")  # may separate the value from a timestamp
_MAX_TIMESTAMP_MS = 2**63 // 10**6


@dataclass(slots=True)
class Scrape:
    """The encoded samples of a response.

    at: its start in unix milliseconds. dated_samples: those with a timestamp of their own, which never become stale.
    count: of all samples, including repeated ones.
    """

    at: int
    samples: dict[Series, bytes] = field(default_factory=dict)
    dated_samples: list[tuple[Series, bytes]] = field(default_factory=list)
    count: int = 0
    new_series: int = 0


class SampleReader:
    """A reader for the responses of one target."""

    def __init__(self, target: Target) -> None:
        self._target = target
        self._series: dict[bytes, Series] = {}
        self._headers: dict[str, Header] = {}
        self._help_line = b""

    async def read(self, body: bytes, content_type: str, at: int) -> Scrape:
        """Return the samples of a response. Raises Failure, because Prometheus accepts all samples or none."""
        scrape = Scrape(at)
        timestamp_unit_ms = 1000 if "openmetrics" in content_type.lower() else 1
        try:
            for lines in exposition.split_lines(body):
                self._read_lines(lines, scrape, timestamp_unit_ms)
                if scrape.count > self._target.sample_limit:
                    raise Failure("content", f"the response exceeds the sample_limit of {self._target.sample_limit}")
                await asyncio.sleep(0)  # checks run in the same event loop
        finally:
            if len(self._series) > 2 * scrape.count:  # most cached series have vanished
                self._forget_vanished_series(scrape)
        return scrape

    def _read_lines(self, lines: list[bytes], scrape: Scrape, timestamp_unit_ms: int) -> None:
        try:
            for line in lines:
                if line[:1] == b"#":
                    if line[:6] == b"# HELP":
                        self._help_line = line
                    continue
                # Almost all other lines consist of a known series, a space and a value.
                text, _, value = line.rpartition(b" ")
                series = self._series.get(text)
                if series and _TAB not in value:
                    scrape.samples.setdefault(series, encode_sample(scrape.at, float(value)))
                elif line.lstrip()[:1] in (b"", b"#"):
                    continue
                else:
                    self._parse_sample(line, scrape, timestamp_unit_ms)
                scrape.count += 1
        except (ValueError, OverflowError) as error:
            excerpt = line[:100].decode(errors="replace")
            raise Failure("content", f"the line {excerpt!r} is invalid: {error!s:.200}") from None

    def _parse_sample(self, line: bytes, scrape: Scrape, timestamp_unit_ms: int) -> None:
        text, value, timestamp = exposition.split_sample(line)
        if not (series := self._series.get(text)):
            series = self._series[text] = self._parse_series(text)
            scrape.new_series += 1
        if timestamp and self._target.honor_timestamps:
            at = round(float(timestamp) * timestamp_unit_ms)
            # The collector rejects a time at these limits, and stores the other samples.
            at = min(max(at, 0), _MAX_TIMESTAMP_MS)
            scrape.dated_samples.append((series, encode_sample(at, float(value))))
        else:
            scrape.samples.setdefault(series, encode_sample(scrape.at, float(value)))

    def _parse_series(self, text: bytes) -> Series:
        name, labels = exposition.parse_series(text)
        # The header is part of a series, which must stay the same if its help text changes.
        if name not in self._headers:
            self._headers[name] = encode_header(name, exposition.parse_help(self._help_line, name))
        return encode_series(self._headers[name], self._target.merge_labels(labels))

    def _forget_vanished_series(self, scrape: Scrape) -> None:
        current = scrape.samples | dict(scrape.dated_samples)
        headers = {header for header, _ in current}
        self._series = {text: series for text, series in self._series.items() if series in current}
        self._headers = {name: header for name, header in self._headers.items() if header in headers}

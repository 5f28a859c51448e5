"""The stacks that `spanhouse-run --profile` stores on slow spans, and the functions in which they spend their time.

Each line of the attribute has frames from the outermost to the innermost, markers in brackets, and milliseconds:

    [event loop blocked by];checkout (app.py:30);~dumps (json/__init__.py:231) 513
"""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

STACKS_ATTRIBUTE = "spanhouse.profile.stacks"
MAX_STACKS_LENGTH = 32_768  # far more than the sampler writes, but any sender can set the attribute

_MAX_STACKS = 32
_MAX_FRAMES = 32
_MOST = 0.5

_LINE = re.compile(r"(.+) ([0-9]{1,9})")
_FRAME = re.compile(r"(~?)([^(]{1,200}) \((.{1,300}):([0-9]{1,9})\)")

_IN_CHILD_SPAN = "in a short child span"
_STALLED = "process stalled"
_COLLECTION = "garbage collection"
_AFTER_LONG_CALL = "seen after a long call"
_PHRASES = {
    "event loop blocked by": "mostly while it waits for {}, which blocks the event loop",
    "interpreter held by": "mostly while it waits for {}, which holds the interpreter lock",
    _COLLECTION: "mostly in {}, while the garbage collector runs",
    _IN_CHILD_SPAN: "mostly from {}",
}


@dataclass(frozen=True)
class StackFrame:
    """A line of code in a stack."""

    function: str
    file: str
    line: int
    is_library: bool

    @property
    def location(self) -> str:
        return f"{self.file}:{self.line}"

    def __str__(self) -> str:
        return f"{'~' if self.is_library else ''}{self.function} ({self.location})"


@dataclass(frozen=True)
class Stack:
    """Frames from the outermost to the innermost, and the sampler's remarks about them."""

    frames: tuple[StackFrame, ...]
    markers: tuple[str, ...]

    @property
    def responsible_frame(self) -> StackFrame | None:
        """The innermost frame of the program's own code, or else of a library."""
        if not self.frames or _STALLED in self.markers:  # a stalled process stops at an arbitrary line
            return None
        candidates = [frame for frame in self.frames if not frame.is_library] or self.frames
        # Python 3.10 has names such as `<genexpr>`, without the function around them.
        return next((frame for frame in reversed(candidates) if not frame.function.startswith("<")), candidates[-1])


def parse_stacks(text: str) -> Counter[Stack]:
    """Return the milliseconds of each stack in an attribute, without malformed lines and frames."""
    if len(text) >= MAX_STACKS_LENGTH:  # the last line may have lost digits
        text = text[:MAX_STACKS_LENGTH].rpartition("\n")[0]
    stacks: Counter[Stack] = Counter()
    for line in text.splitlines()[:_MAX_STACKS]:
        if match := _LINE.fullmatch(line.strip()):
            stacks[_parse_stack(match[1])] += int(match[2])
    return stacks


def _parse_stack(text: str) -> Stack:
    frames, markers = [], []
    for part in text.split(";")[-_MAX_FRAMES:]:
        if match := _FRAME.fullmatch(part):
            library_sign, function, file, line = match.groups()
            frames.append(StackFrame(function, file, int(line), bool(library_sign)))
        elif part.startswith("[") and part.endswith("]"):
            markers.append(part[1:-1])
    return Stack(tuple(frames), tuple(markers))


@dataclass(frozen=True)
class GrownFunction:
    """The function with most of an operation's added time. `phrase` continues a sentence about that time."""

    name: str
    location: str
    phrase: str


@dataclass
class _Growth:
    """The change of one function's time, in milliseconds per span."""

    total: float = 0.0
    by_marker: defaultdict[str, float] = field(default_factory=lambda: defaultdict(float))
    by_location: defaultdict[str, float] = field(default_factory=lambda: defaultdict(float))
    later_spans: set[int] = field(default_factory=set)

    def is_mostly(self, marker: str) -> bool:
        return self.by_marker[marker] > _MOST * self.total


def find_grown_function(
    before: Sequence[str], after: Sequence[str], *, added_ns: float, in_child_spans: bool
) -> GrownFunction | None:
    """Return the function that has at least half of the time that the average span has gained.

    `before` and `after` have the attribute of each compared span, and "" for a span without it. `in_child_spans`
    selects the time in short child spans instead of the spans' own time.
    """
    growths = _compare(before, after, in_child_spans)
    if not growths or added_ns <= 0:
        return None
    (name, _), growth = max(growths.items(), key=lambda item: item[1].total)
    added_ms = added_ns / 1e6
    certain_ms = growth.total
    if not any(before):
        # The sampler may have been off. Sampled time beyond the added time is then old, and may be this function's.
        sampled_ms = sum(other.total for other in growths.values())
        certain_ms -= max(0.0, sampled_ms - added_ms)
    if certain_ms < _MOST * added_ms:
        return None
    # A late sample sometimes shows the function after the slow one, so a second span must confirm it.
    is_late = growth.is_mostly(_AFTER_LONG_CALL) or growth.is_mostly(_COLLECTION)
    if is_late and len(growth.later_spans) == 1:
        return None
    location = max(growth.by_location, key=growth.by_location.__getitem__)
    phrase = next((text for marker, text in _PHRASES.items() if growth.is_mostly(marker)), "mostly in {}")
    return GrownFunction(name, location, phrase.format(f"{name} ({location})"))


def _compare(before: Sequence[str], after: Sequence[str], in_child_spans: bool) -> dict[tuple[str, str], _Growth]:
    """Return the growth by function and file. The line is no part of the key, because it moves between releases."""
    growths: defaultdict[tuple[str, str], _Growth] = defaultdict(_Growth)
    for sign, texts in ((-1, before), (1, after)):
        for span, text in enumerate(texts):
            for stack, milliseconds in parse_stacks(text).items():
                frame = stack.responsible_frame
                if frame is None or (_IN_CHILD_SPAN in stack.markers) != in_child_spans:
                    continue
                change = sign * milliseconds / len(texts)
                growth = growths[_named_function(frame.function), frame.file]
                growth.total += change
                growth.by_location[frame.location] += change
                for marker in stack.markers:
                    growth.by_marker[marker] += change
                if sign > 0:
                    growth.later_spans.add(span)
    return growths


def _named_function(function: str) -> str:
    """Return the function around a lambda or a comprehension, such as `total` for `total.<locals>.<genexpr>`."""
    return re.sub(r"(\.<\w+>)+$", "", function)

from dataclasses import dataclass


@dataclass
class Clock:
    """A clock that tests move by changing `now`."""

    now: float = 1000.0

    def __call__(self):
        return self.now

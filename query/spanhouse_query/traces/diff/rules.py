"""What a user allows and forbids in a comparison."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from spanhouse_query.traces.diff.requests import Request
from spanhouse_query.traces.steps import Step

_QUOTES = str.maketrans("", "", '"`')


@dataclass(frozen=True, slots=True)
class Rules:
    """allow: patterns of steps that do not count. max_added: the steps that a request may run in addition.

    max_steps, max_repeats: limits for all steps of a later request, and for the calls of one step in it.
    """

    allow: Sequence[str] = ()
    max_added: int = 0
    max_steps: int | None = None
    max_repeats: int | None = None

    def allows(self, request: str, step: Step) -> bool:
        """Return whether a step contains a pattern, which may begin with the name of a request and a colon."""
        return any(_contains(" ".join(step), _without_name(pattern, request)) for pattern in self.allow)

    def check_limits(self, requests: Sequence[Request]) -> Iterator[tuple[str, Request]]:
        """Yield a sentence for each limit that requests of one name exceed, with the worst of them."""
        if self.max_steps is None and self.max_repeats is None:
            return
        steps = {step for request in requests for step in request.steps}
        counted = {step for step in steps if not self.allows(requests[0].name, step)}
        totals = dict.fromkeys(requests, 0)
        highest: dict[Step, Request] = {}
        for request in requests:
            for step, calls in request.steps.items():
                if step in counted:
                    totals[request] += calls.count
                    highest[step] = max(highest.get(step, request), request, key=lambda own: own.steps[step].count)
        worst = max(requests, key=totals.__getitem__)
        if self.max_steps is not None and totals[worst] > self.max_steps:
            yield f"a request runs {totals[worst]} steps, and the limit is {self.max_steps}", worst
        for step, request in highest.items():
            if self.max_repeats is not None and (count := request.steps[step].count) > self.max_repeats:
                yield f"a step runs {count} times, and the limit is {self.max_repeats}: {step.short_text}", request


def _without_name(pattern: str, request: str) -> str:
    """Remove the name of a request from the start of a pattern. Some frameworks leave out the route's first slash."""
    name, colon, text = pattern.partition(": ")
    return text if colon and name.lower().replace(" /", " ") == request.lower().replace(" /", " ") else pattern


def _contains(text: str, pattern: str) -> bool:
    """Return whether a text contains a pattern, apart from quotes and case. `*`, `…` and `...` stand for any text."""
    text = text.translate(_QUOTES).lower()
    for part in re.split(r"[*…]|\.{3}", pattern.translate(_QUOTES).lower()):
        if (position := text.find(part)) < 0:
            return False
        text = text[position + len(part) :]
    return True

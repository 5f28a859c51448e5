"""Names that refer to another span of the trace: `root.tenant.id` to its root, and `trace.user.id` to any span."""

from typing import Literal

type Owner = Literal["root", "trace"]

_OWNERS: tuple[Owner, ...] = ("root", "trace")
# Fields of the whole trace, and an attribute of the Elastic Common Schema.
_OTHER_NAMES = ("trace.duration", "trace.spans", "trace.errors", "trace.services", "trace.id")


def split_owner(text: str) -> tuple[Owner, str] | None:
    """Return the prefix of such a name and the rest, or None for other names."""
    prefix, _, rest = text.partition(".")
    return next(((owner, rest) for owner in _OWNERS if owner == prefix and rest and text not in _OTHER_NAMES), None)

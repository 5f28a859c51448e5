"""The types and help texts of Prometheus' metrics. Samples have neither, and metadata comes in separate requests."""

_COUNTER_SUFFIXES = (b"_total", b"_count", b"_sum", b"_bucket")
_MAX_FAMILIES = 20_000
_MAX_HELP_BYTES = 1024


def is_counter(name: bytes) -> bool:
    """Guess the type from the name. The type is part of the id of a series, so it must not depend on metadata.

    A wrong guess changes no result of PromQL, because the rollups of gauges also have the increase.
    """
    return name.endswith(_COUNTER_SUFFIXES)


class HelpTexts:
    """The latest help text of each metric family. Prometheus repeats them each minute, so they are only in memory."""

    def __init__(self) -> None:
        self._texts: dict[tuple[str, int], bytes] = {}  # by the hash of the name, which can have any length

    def add(self, tenant: str, family: bytes, text: bytes) -> None:
        if len(self._texts) >= _MAX_FAMILIES:
            self._texts.clear()
        self._texts[tenant, hash(family)] = text[:_MAX_HELP_BYTES].decode(errors="ignore").encode()

    def find(self, tenant: str, name: bytes) -> bytes:
        family = name.rpartition(b"_")[0] if is_counter(name) else name
        return self._texts.get((tenant, hash(name))) or self._texts.get((tenant, hash(family)), b"")

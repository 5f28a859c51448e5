"""Class names in style sheets match those in the components. No compiler checks them after a renaming."""

from __future__ import annotations

import re
from pathlib import Path

_SOURCE = Path(__file__).parents[2] / "ui/src"
_CHART_LIBRARY_PREFIX = "u-"


def test_every_css_class_is_used() -> None:
    code = "\n".join(path.read_text("utf-8") for path in _SOURCE.rglob("*.ts*") if ".test." not in path.name)
    words = set(re.findall(r"[\w-]+", code))
    composed_prefixes = tuple(re.findall(r"([a-z]+-)\$\{", code))  # as in `level-${level}`
    classes = {name for path in _SOURCE.rglob("*.css") for name in _css_classes(path.read_text("utf-8"))}
    assert len(classes) > 100
    unused = {name for name in classes - words if not name.startswith((_CHART_LIBRARY_PREFIX, *composed_prefixes))}
    assert not unused


def _css_classes(styles: str) -> list[str]:
    selectors = re.findall(r"[^{};]+(?=\{)", re.sub(r"/\*.*?\*/", "", styles, flags=re.DOTALL))
    return re.findall(r"\.([a-z][\w-]*)", " ".join(selectors))

"""What no compiler checks in the style sheets: their class names, and the colours of series."""

from __future__ import annotations

import itertools
import math
import re
from collections.abc import Sequence
from pathlib import Path

import pytest

_SOURCE = Path(__file__).parents[2] / "ui/src"
_CHART_LIBRARY_PREFIX = "u-"


@pytest.mark.slow
def test_every_css_class_is_used() -> None:
    code = "\n".join(path.read_text("utf-8") for path in _SOURCE.rglob("*.ts*") if ".test." not in path.name)
    words = set(re.findall(r"[\w-]+", code))
    composed_prefixes = tuple(re.findall(r"([a-z]+-)\$\{", code))  # as in `level-${level}`
    classes = {name for path in _SOURCE.rglob("*.css") for name in _css_classes(path.read_text("utf-8"))}
    assert len(classes) > 100
    unused = {name for name in classes - words if not name.startswith((_CHART_LIBRARY_PREFIX, *composed_prefixes))}
    assert not unused


# Linear RGB as people with normal vision, protanopia and deuteranopia see it (Machado, Oliveira and Fernandes, 2009).
_VISIONS = [
    [(1, 0, 0), (0, 1, 0), (0, 0, 1)],
    [(0.152, 1.053, -0.205), (0.115, 0.786, 0.099), (-0.004, -0.048, 1.052)],
    [(0.367, 0.861, -0.228), (0.28, 0.673, 0.047), (-0.012, 0.043, 0.969)],
]
_RGB_TO_CONES = [(0.4122, 0.5363, 0.0514), (0.2119, 0.6807, 0.1074), (0.0883, 0.2817, 0.63)]
_CONES_TO_OKLAB = [(0.2105, 0.7936, -0.0041), (1.978, -2.4286, 0.4506), (0.0259, 0.7828, -0.8087)]


@pytest.mark.parametrize("theme", [0, 1], ids=["light", "dark"])
def test_series_colours_have_contrast_and_differ_with_colour_blindness(theme: int) -> None:
    styles = (_SOURCE / "styles/theme.css").read_text("utf-8")
    tokens = {name: pair[theme] for name, *pair in re.findall(r"--(\w+): light-dark\(#(\w+), #(\w+)\)", styles)}
    series = [_linear_rgb(tokens[f"c{number}"]) for number in range(1, 9)]

    for colour in [*series, _linear_rgb(tokens["muted"])]:
        pair = (colour, _linear_rgb(tokens["ground"]))
        darker, lighter = sorted(_multiply([(0.2126, 0.7152, 0.0722)], rgb)[0] + 0.05 for rgb in pair)
        assert lighter / darker >= 3
    for vision in _VISIONS:
        cones = (_multiply(_RGB_TO_CONES, [max(0, part) for part in _multiply(vision, rgb)]) for rgb in series)
        seen = [_multiply(_CONES_TO_OKLAB, [part ** (1 / 3) for part in colour]) for colour in cones]
        assert min(math.dist(*pair) for pair in itertools.combinations(seen, 2)) > 0.07


def _linear_rgb(digits: str) -> list[float]:
    parts = bytes.fromhex(digits if len(digits) == 6 else "".join(digit * 2 for digit in digits))
    return [part / 3294.6 if part <= 10 else ((part / 255 + 0.055) / 1.055) ** 2.4 for part in parts]


def _multiply(matrix: Sequence[Sequence[float]], vector: Sequence[float]) -> list[float]:
    return [sum(a * b for a, b in zip(row, vector, strict=True)) for row in matrix]


def _css_classes(styles: str) -> list[str]:
    selectors = re.findall(r"[^{};]+(?=\{)", re.sub(r"/\*.*?\*/", "", styles, flags=re.DOTALL))
    return re.findall(r"\.([a-z][\w-]*)", " ".join(selectors))

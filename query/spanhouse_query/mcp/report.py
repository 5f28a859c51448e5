"""The result of a tool: text that fits a size by leaving out its least important rows."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from spanhouse_query.mcp.arguments import MAX_CHARS


@dataclass(frozen=True, slots=True)
class _Section:
    title: str
    rows: Sequence[str]
    ranks: Sequence[float]
    total: int
    advice: str

    def omission(self, visible: int, max_chars: int) -> str:
        can_grow = visible < len(self.rows) and max_chars < MAX_CHARS
        advice = f"raise max_chars, or {self.advice}" if can_grow else self.advice
        return f"({self.total - visible:,} more rows: {advice})"


@dataclass(slots=True)
class Report:
    """The text that a tool returns, while it is built.

    finding: the first line.
    link: the page of the web UI that shows the same, if there is one.
    """

    finding: str
    link: str
    _sections: list[_Section] = field(default_factory=list)

    def add(
        self,
        title: str,
        rows: Iterable[str],
        *,
        ranks: Sequence[float] = (),
        total: int = 0,
        advice: str = "open the link",
    ) -> None:
        """Add a section, unless it is empty.

        ranks: the rows with the lowest ranks of all sections stay. By default, the rank is the position.
        total: the number of rows that exist, if only some were read. advice: how to get the others.
        """
        if lines := list(rows):
            self._sections.append(_Section(title, lines, ranks or range(len(lines)), max(total, len(lines)), advice))

    def render(self, max_chars: int, notes: Sequence[str] = ()) -> str:
        head = "\n".join([self.finding, *notes])
        end = f"\n\nWeb UI: {self.link}" if self.link else ""
        frames = sum(len(f"\n\n{section.title}:\n{section.omission(0, max_chars)}") for section in self._sections)
        selection = self._select(max_chars - len(head) - len(end) - frames)
        lines = [head]
        for section, positions in zip(self._sections, selection, strict=True):
            lines += ["", f"{section.title}:", *(section.rows[position] for position in sorted(positions))]
            if len(positions) < section.total:
                lines.append(section.omission(len(positions), max_chars))
        text = "\n".join(lines) + end
        return text if len(text) <= max_chars else f"{text[: max_chars - 1]}…"  # very long names in a small size

    def _select(self, space: int) -> list[list[int]]:
        """Return the positions of the rows that fit, for each section."""
        selection: list[list[int]] = [[] for _ in self._sections]
        full_sections = set()
        ranked_rows = sorted(
            (rank, number, position)
            for number, section in enumerate(self._sections)
            for position, rank in enumerate(section.ranks)
        )
        for _, number, position in ranked_rows:
            length = len(self._sections[number].rows[position]) + 1
            if length > space:
                full_sections.add(number)
            elif number not in full_sections:
                selection[number].append(position)
                space -= length
        return selection

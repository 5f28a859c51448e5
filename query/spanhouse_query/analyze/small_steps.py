"""Suppression of the steps that have too few people. The statements have already left out groups with too few.

A cell has several lists of `people`: for all its rows, and for those that have the value of a measure. They end after
the minimum, which suffices to tell whether several cells reach it together.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from spanhouse_query.analyze.statements import ALL, NOBODY, Cell, Cells


def withhold_small_steps(cells: Cells, min_people: int) -> Cells:
    """Return the cells without those of too few people, and without those from which a reader could compute them."""
    series: defaultdict[int, dict[int, Cell]] = defaultdict(dict)
    for (place, step), cell in cells.items():
        if ALL not in (place, step):
            series[place][step] = cell
    withheld: set[tuple[int, int]] = set()
    for place, cells_by_step in series.items():
        for step in _select_steps(cells_by_step, min_people):
            withheld.add((place, step))
            withheld.add((ALL, step))  # the total minus the remaining groups would reveal the cell
    return {key: cell for key, cell in cells.items() if key not in withheld}


def _select_steps(cells: Mapping[int, Cell], min_people: int) -> set[int]:
    """Return the steps of one row to withhold."""
    withheld = {
        step for step, cell in cells.items() if any(_are_too_few(people, min_people) for people in cell["people"])
    }
    # The whole period minus the published steps gives the sum of the withheld ones, so that needs enough people too.
    for lists in zip(*(cell["people"] for cell in cells.values()), strict=True):
        people_by_step = dict(zip(cells, lists, strict=True))
        withheld_people = [person for step in withheld for person in people_by_step[step]]
        large_steps = [step for step in cells.keys() - withheld if people_by_step[step]]
        if large_steps and _are_too_few(withheld_people, min_people):
            withheld.add(min(large_steps, key=lambda step: (int(cells[step]["n"]), step)))
    return withheld


def _are_too_few(people: Sequence[int | str], min_people: int) -> bool:
    """Return whether there is a value, and it comes from too few known people."""
    return bool(people) and len(set(map(int, people)) - {NOBODY}) < min_people

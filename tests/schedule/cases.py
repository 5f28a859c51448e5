"""Selects among the cases of parametrized test functions."""

from collections import Counter, defaultdict


def mark_later_cases_as_slow(items):
    """Apply the mark `slow_after(count)`. Cases that are slow by themselves do not count."""
    case_counts = Counter()
    for item in items:
        marker = item.get_closest_marker("slow_after")
        if marker and not item.get_closest_marker("slow"):
            case_counts[function_of(item)] += 1
            if case_counts[function_of(item)] > marker.args[0]:
                item.add_marker("slow")


def keep_one_slow_case(config, items, lap, paths_with_all_cases=()):
    """Deselect the other slow cases. Each lap keeps the next one."""
    cases_by_function = defaultdict(list)
    for item in items:
        if item.get_closest_marker("slow") and path_of(item) not in paths_with_all_cases:
            cases_by_function[function_of(item)].append(item)

    deselected = set()
    for cases in cases_by_function.values():
        del cases[lap % len(cases)]
        deselected.update(cases)
    deselect(config, items, deselected)


def deselect(config, items, deselected):
    config.hook.pytest_deselected(items=list(deselected))
    items[:] = [item for item in items if item not in deselected]


def path_of(node):
    """Return the path of the module of a test or a report."""
    return node.nodeid.partition("::")[0]


def function_of(node):
    return node.nodeid.partition("[")[0]

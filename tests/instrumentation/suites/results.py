"""The results of tests, and their comparison with the differences that the manual lists."""

import re
from collections import Counter
from xml.etree import ElementTree

_OUTCOMES = {"failure": "failed", "error": "failed", "skipped": "skipped"}


def read_results(report):
    """Return the outcome of each test in a JUnit report."""
    results = {}
    repetitions = Counter()
    for case in ElementTree.fromstring(report).iterfind(".//testcase[@name]"):
        name = f"{case.get('classname', '')}.{case.get('name')}".lstrip(".")
        name = re.sub(r" at 0x[0-9a-f]+", "", name)
        repetitions[name] += 1
        if repetitions[name] > 1:
            name += f"[{repetitions[name]}]"
        outcomes = [_OUTCOMES[child.tag] for child in case if child.tag in _OUTCOMES]
        results[name] = outcomes[0] if outcomes else "passed"
    return results


def find_differences(plain, traced):
    """Return both outcomes of each test that differs. CPython reports nothing for a test with a failed subtest."""
    outcomes = {name: (plain.get(name, "missing"), traced.get(name, "missing")) for name in plain | traced}
    return {name: pair for name, pair in outcomes.items() if pair[0] != pair[1]}


def is_listed(manual, suite, test):
    """Return whether a table row of the manual has the suite, the end of the test's name, and a reason."""
    function = test.partition("[")[0]
    rows = re.findall(rf"^\| {re.escape(suite)} \| (`.+?`) \| \S.* \|$", manual, re.MULTILINE)
    names = re.findall(r"`(.+?)`", " ".join(rows))
    return any(function.endswith(f".{name}") for name in names)

"""The interface of query stays as small as detection, alerting and monitors need it."""

import ast
from pathlib import Path

import pytest
import spanhouse_alerting
import spanhouse_detection
import spanhouse_monitors
from spanhouse_query import interface

pytestmark = pytest.mark.slow


def imports_in(package):
    """Yield the importing file, the imported module and the name for each import from query."""
    for path in Path(package.__file__).parent.rglob("*.py"):
        for node in ast.parse(path.read_text()).body:
            if isinstance(node, ast.ImportFrom) and node.module.startswith("spanhouse_query"):
                yield from ((path, node.module, alias.name) for alias in node.names)


def test_interface_has_no_unused_names():
    offered = {(f"{interface.__name__}.{path.stem}", name) for path, _, name in imports_in(interface)}
    imports = [*imports_in(spanhouse_detection), *imports_in(spanhouse_alerting), *imports_in(spanhouse_monitors)]

    assert offered == {(module, name) for _, module, name in imports}

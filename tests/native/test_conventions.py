"""The tables of the semantic conventions agree between the languages."""

import re
from pathlib import Path

import spanhouse_native
from spanhouse_storage.semantics import conventions

TYPESCRIPT = Path(__file__).parents[2] / "ui" / "src" / "conventions.ts"


def assert_in_python(lists):
    assert lists
    assert {name: tuple(keys) for name, keys in lists} == {name: conventions.ALL.get(name) for name, _ in lists}


def test_rust_has_the_lists_of_python():
    assert_in_python(spanhouse_native.list_conventions())


def test_typescript_has_the_lists_of_python():
    lists = re.findall(r"export const ([A-Z_]+) = \[(.*?)\]", TYPESCRIPT.read_text(), re.DOTALL)

    assert_in_python([(name, re.findall('"(.*?)"', keys)) for name, keys in lists])

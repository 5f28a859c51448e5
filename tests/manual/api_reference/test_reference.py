"""The generated API reference is complete and current, and each of its examples gets its status."""

import re

import pytest

from tests.manual.api_reference.pages import (
    DIRECTORY,
    find_operation,
    find_schemas,
    list_operations,
    render_pages,
    success_of,
)
from tests.manual.api_reference.recording import record

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

MAIN_ROUTES = re.compile("/api/v1/(services|service-map|edges|latency|traces|incidents)(?!.*/logs)")


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    return record(tmp_path_factory.mktemp("reference"))


def without_examples(text):
    """Ids and times differ in each recording."""
    return re.sub("```.*?```", "", text, flags=re.DOTALL)


def test_pages_are_current(recording):
    expected = {name: without_examples(text) for name, text in render_pages(*recording).items()}
    actual = {page.name: without_examples(page.read_text("utf-8")) for page in DIRECTORY.glob("*.md")}

    outdated = [name for name in expected | actual if actual.get(name) != expected.get(name)]
    assert outdated == [], "run `make api-reference`"


def test_each_native_operation_has_an_example(recording):
    document, examples = recording
    native = {key for key in list_operations(document) if key[1].startswith("/api/v1/")}

    assert len(native) > 100
    assert native - {find_operation(document, example.method, example.target) for example in examples} == set()


def test_all_fields_of_the_main_responses_are_described(recording):
    document, _ = recording
    responses = [success_of(item) for (_, route), item in list_operations(document).items() if MAIN_ROUTES.match(route)]
    fields = {
        f"{name}.{field}": schema
        for name in find_schemas(document, responses)
        for field, schema in document["components"]["schemas"][name].get("properties", {}).items()
        if field != "meta"  # its type has the description
    }

    assert len(fields) > 500
    assert [name for name, schema in fields.items() if not schema.get("description")] == []

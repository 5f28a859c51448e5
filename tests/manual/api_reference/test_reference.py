"""The generated API reference is complete and current, and each of its examples succeeds and shows data."""

import json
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
# Lists that are not the result of a request, although they may come first.
SECONDARY_LISTS = {"times", "helpers", "kept_traces"}
# Lists that are empty if all is well.
PROBLEM_LISTS = {
    *("warnings", "reasons", "faults", "lacks"),
    *("failing_receivers", "configuration_warnings", "groups_behind"),
    *("damaged_parts", "format_problems", "consequences"),
}


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    return record(tmp_path_factory.mktemp("reference"))


def without_examples(text):
    """Ids and times differ in each recording."""
    return re.sub("```.*?```", "", text, flags=re.DOTALL)


def find_main_list(example):
    """Return the first list of a response, or None if it has none or describes a single object."""
    if not example.response.startswith("{"):
        return None
    fields = json.loads(example.response)
    if "id" in fields or "name" in fields:
        return None
    if isinstance(fields.get("data"), dict):  # the envelope of Prometheus
        fields = fields["data"]
    lists = {name: value for name, value in fields.items() if isinstance(value, list)}
    return next((items for name, items in lists.items() if name not in SECONDARY_LISTS | PROBLEM_LISTS), None)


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


def test_no_example_is_refused(recording):
    _, examples = recording

    assert [example.target for example in examples if example.status >= 300] == []
    assert [example.target for example in examples if '"delivered":false' in example.response] == []


def test_no_example_has_an_empty_main_list(recording):
    _, examples = recording
    main_lists = [(example.target, find_main_list(example)) for example in examples]

    assert any(items for _, items in main_lists)
    assert [target for target, items in main_lists if items == []] == []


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

"""The API reference is complete and current, and each of its examples succeeds and shows data."""

import json
import re

import pytest

from tests.manual.api_reference.document import (
    DOCUMENT_FILE,
    EXAMPLES_FILE,
    find_operation,
    find_schemas,
    list_operations,
    success_of,
)
from tests.manual.api_reference.examples import format_examples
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


def test_saved_files_are_current(recording):
    document, examples = recording
    saved_document, saved_examples = (json.loads(file.read_text("utf-8")) for file in (DOCUMENT_FILE, EXAMPLES_FILE))

    # Each release changes the version, and each recording the ids and times.
    is_current = saved_document | {"info": None} == document | {"info": None}
    assert is_current, "run `make api-reference`"
    assert saved_examples.keys() == format_examples(document, examples).keys(), "run `make api-reference`"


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

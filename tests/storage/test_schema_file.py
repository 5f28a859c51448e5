import pytest

from tests.storage.schema_file import SCHEMA_FILE, describe_schema


@pytest.mark.slow
@pytest.mark.enumerates
@pytest.mark.not_on_cluster("the file shows the tables of one server")
def test_schema_file_is_current(embedded_stores, tmp_path):
    with embedded_stores.open(tmp_path / "engine") as store:
        assert SCHEMA_FILE.read_text() == describe_schema(store), "run `make schema-file`"

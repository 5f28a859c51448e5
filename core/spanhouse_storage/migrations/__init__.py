"""Creation of the schema, and migrations from the schemas of earlier releases. Only this package knows these."""

from spanhouse_storage.migrations.history import check_schema, read_version
from spanhouse_storage.migrations.one_layout.documents import convert_document
from spanhouse_storage.migrations.runner import migrate

__all__ = ["check_schema", "convert_document", "migrate", "read_version"]

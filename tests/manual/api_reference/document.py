"""Finds the operations and schemas of the OpenAPI document."""

import json
import re
from pathlib import Path

DOCUMENT_FILE = Path(__file__).parents[3] / "docs/reference/openapi.json"
EXAMPLES_FILE = DOCUMENT_FILE.with_name("api-examples.json")


def list_operations(document):
    """Return the operations by method and route."""
    return {(method.upper(), route): item[method] for route, item in document["paths"].items() for method in item}


def find_operation(document, method, target):
    """Return the key of the operation that answers a request. A fixed route precedes one with a placeholder."""
    path = target.partition("?")[0]
    keys = sorted(list_operations(document), key=lambda key: key[1].count("{"))
    return next(key for key in keys if key[0] == method and re.fullmatch(re.sub("{.*?}", "[^/]+", key[1]), path))


def find_schemas(document, value):
    """Return the names of the schemas to which a part of the document refers, also indirectly."""
    parts, names = [value], []
    for part in parts:
        for name in re.findall(r'"#/components/schemas/(.+?)"', json.dumps(part)):
            if name not in names:
                names.append(name)
                parts.append(document["components"]["schemas"][name])
    return names


def success_of(operation):
    return next(iter(operation["responses"].values()))

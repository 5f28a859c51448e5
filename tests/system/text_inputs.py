"""Finds the texts that the operations of an OpenAPI document accept, and builds a request around each."""

import json
from typing import NamedTuple
from urllib.parse import quote, urlencode

JSON, FORM = "application/json", "application/x-www-form-urlencoded"
# Marks the place of the text in a request. Neither JSON nor URLs escape it.
SLOT = "__text__"


class TextInput(NamedTuple):
    """A request that has SLOT in its URL or body. Inputs with the same `declaration` share their parser."""

    operation: str
    name: str
    declaration: str
    max_length: int | None
    url: str
    body: str
    media_type: str

    def fill(self, text):
        """Return the URL and the body with a text."""
        is_in_json = SLOT in self.body and self.media_type == JSON
        escaped = json.dumps(text)[1:-1] if is_in_json else quote(text, safe="")
        return self.url.replace(SLOT, escaped), self.body.replace(SLOT, escaped).encode()


class Operation:
    """An operation of the document.

    values: for required parameters and members, by name.
    complete: function that adds what an object needs besides these. It gets the title of its schema, and the object.
    """

    def __init__(self, document, method, path, values, complete):
        description = document["paths"][path][method]
        content = description.get("requestBody", {}).get("content", {})
        parameters = [parameter for parameter in description["parameters"] if parameter["in"] != "header"]
        self._name, self._path = f"{method.upper()} {path}", path
        self._schemas, self._values, self._complete = document["components"]["schemas"], values, complete
        self._media_type = FORM if FORM in content else JSON
        self._body = content.get(self._media_type, {}).get("schema", {"type": "object"})
        self._parameters = {
            "type": "object",
            "title": path,
            "properties": {item["name"]: item["schema"] | {"title": item.get("description")} for item in parameters},
            "required": [item["name"] for item in parameters if item["required"]],
        }

    def plain_request(self):
        return self._request("", {}, self._example(self._parameters), self._example(self._body))

    def text_inputs(self):
        for name, schema, parameters in self._variants(self._parameters):
            yield self._request(name, schema, parameters, self._example(self._body))
        for name, schema, body in self._variants(self._body):
            yield self._request(name, schema, self._example(self._parameters), body)

    def _request(self, name, schema, parameters, body):
        query = {key: value for key, value in parameters.items() if f"{{{key}}}" not in self._path}
        url = f"{self._path.format_map(parameters)}?{urlencode(query, doseq=True)}"
        text = urlencode(body, doseq=True) if self._media_type == FORM else json.dumps(body)
        declaration = json.dumps([name, schema])
        return TextInput(self._name, name, declaration, schema.get("maxLength"), url, text, self._media_type)

    def _alternatives(self, schema):
        if "$ref" in schema:
            return self._alternatives(self._schemas[schema["$ref"].rpartition("/")[2]])
        if options := schema.get("anyOf") or schema.get("oneOf"):
            return [alternative for option in options for alternative in self._alternatives(option)]
        return [schema]

    def _example(self, schema, name="", members=None):
        """Return the smallest valid value. members: what an object must contain."""
        schema = self._alternatives(schema)[0]
        if "const" in schema:
            return schema["const"]
        if "enum" in schema:
            return schema["enum"][0]
        if schema.get("type") == "array":
            return [self._example(schema["items"], name)]
        if schema.get("type") != "object" or name in self._values:
            return self._values.get(name, "a")
        required = {
            key: self._example(member, key)
            for key, member in schema.get("properties", {}).items()
            if key in schema.get("required", ()) or "const" in member
        }
        return self._complete(schema.get("title"), required | (members or {}))

    def _variants(self, schema, name=""):
        """Yield the name and schema of each text within a schema, and a value that has SLOT in its place."""
        for option in self._alternatives(schema):
            if option.get("type") == "string" and not option.keys() & {"enum", "const"}:
                yield name, option, SLOT
            if "items" in option:
                for text_name, text_schema, value in self._variants(option["items"], name):
                    yield text_name, text_schema, [value]
            for key, member in option.get("properties", {}).items():
                for text_name, text_schema, value in self._variants(member, key):
                    yield text_name, text_schema, self._example(option, members={key: value})
            if isinstance(member := option.get("additionalProperties"), dict):
                example = self._values.get(name, {"a": "a"})
                yield f"key of {name}", option.get("propertyNames", {}), example | {SLOT: "a"}
                for text_name, text_schema, value in self._variants(member, name):
                    yield text_name, text_schema, dict.fromkeys(example, value)

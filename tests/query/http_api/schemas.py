from jsonschema import Draft202012Validator


def validator(document, schema):
    """Create a validator that also rejects fields which are not in the schema."""
    return Draft202012Validator({**strict(schema), "components": strict(document["components"])})


def strict(node):
    if isinstance(node, list):
        return [strict(item) for item in node]
    if not isinstance(node, dict):
        return node
    strict_node = {key: strict(value) for key, value in node.items()}
    if isinstance(node.get("properties"), dict) and node.get("type") == "object":
        strict_node.setdefault("additionalProperties", False)
    return strict_node

"""What a `type` statement stands for. The functions of `typing` do not look behind its name."""

from typing import Any, TypeAliasType, get_args


def resolve(annotation: Any) -> Any:
    """Return the type behind an alias, or any other annotation as it is."""
    return resolve(annotation.__value__) if isinstance(annotation, TypeAliasType) else annotation


def literals(alias: object) -> tuple[Any, ...]:
    """Return the values of a `Literal` in their order: `("up", "down")` for `type State = Literal["up", "down"]`."""
    return get_args(resolve(alias))


def inline_aliases(schema: dict[str, Any]) -> dict[str, Any]:
    """Return a JSON schema of Pydantic without the definitions of aliases, whose names are not unique.

    Each reference to `State` becomes `{"enum": ["up", "down"]}`. The definitions of classes, which have a title, stay.
    """
    definitions = schema.get("$defs", {})
    aliases = {name: definition for name, definition in definitions.items() if "title" not in definition}
    classes = {name: definition for name, definition in definitions.items() if name not in aliases}

    def inline(node: Any) -> Any:
        if isinstance(node, list):
            return [inline(item) for item in node]
        if not isinstance(node, dict):
            return node
        members = {key: inline(value) for key, value in node.items()}
        if "anyOf" in members:  # an alias of a union within another union
            members["anyOf"] = [part for option in members["anyOf"] for part in option.get("anyOf", [option])]
        if (name := node.get("$ref", "").rpartition("/")[2]) not in aliases:
            return members
        del members["$ref"]
        return inline(aliases[name]) | members

    other_keys = {key: value for key, value in schema.items() if key != "$defs"}
    return dict(inline(other_keys | ({"$defs": classes} if classes else {})))

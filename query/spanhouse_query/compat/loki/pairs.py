"""SQL for arrays with the names and values of labels."""

from spanhouse_query.compat.loki.statement import let

EXTRACTED = "_extracted"
NO_PAIRS = "[]::Array(Tuple(String, String))"


def first_of_each_name(pairs: str) -> str:
    with_value = f"arrayFilter(pair -> pair.2 != '', {pairs})"
    return let("pairs", with_value, "arrayFilter((pair, number) -> number = 1, pairs, arrayEnumerateUniq(pairs.1))")


def rename_clashes(taken_names: str, pairs: str) -> str:
    """Add EXTRACTED to each name that is taken, also by an earlier pair. Of two such pairs, the later one stays."""
    occurrences = f"arrayResize(arrayEnumerateUniq(arrayConcat({taken_names}, labels.1)), -length(labels))"
    name = f"if(number = 1, pair.1, concat(pair.1, '{EXTRACTED}'))"
    renamed = let("labels", pairs, f"arrayMap((pair, number) -> ({name}, pair.2), labels, {occurrences})")
    return first_of_each_name(f"arrayReverse({renamed})")


def value_of(name: str, pairs: str) -> str:
    return f"arrayFirst(pair -> pair.1 = {name}, {pairs}).2"

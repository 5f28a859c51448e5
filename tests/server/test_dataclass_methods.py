from dataclasses import FrozenInstanceError, dataclass, field, replace
from inspect import signature

import pytest
from spanhouse_server.dataclass_methods import deferred_dataclass_methods


@pytest.mark.parametrize("slots", [False, True])
def test_dataclasses_behave_as_usual_in_first_and_later_calls(slots):
    with deferred_dataclass_methods():

        @dataclass(frozen=True, order=True, slots=slots)
        class Point:
            x: int
            note: str = field(default="", compare=False, repr=False)

        class Pixel(Point):
            def __eq__(self, other):
                return other == "any" or super().__eq__(other)

    assert list(signature(Point).parameters) == ["x", "note"]
    for _ in range(2):
        assert Pixel(1) == Pixel(1)
        assert Pixel(1) == "any"
        assert Point(1, "a") == Point(1, "b") != replace(Point(1), x=2)
        assert Point(1) < Point(2)
        assert hash(Point(1)) == hash((1,))
        assert repr(Point(1)).endswith("Point(x=1)")
        with pytest.raises(FrozenInstanceError):
            Point(1).x = 2
        with pytest.raises(FrozenInstanceError):
            del Point(1).x
    assert Point.__hash__.__code__.co_name == "__hash__"

"""Concurrent execution of independent queries."""

from collections.abc import Awaitable, Sequence
from typing import Any

import anyio


async def run_all[A](awaitables: Sequence[Awaitable[A]]) -> list[A]:
    """Run awaitables concurrently, and return their results in order. The first error cancels the other awaitables."""
    results: dict[int, A] = {}

    async def run(number: int, awaitable: Awaitable[A]) -> None:
        results[number] = await awaitable

    try:
        async with anyio.create_task_group() as tasks:
            for number, awaitable in enumerate(awaitables):
                tasks.start_soon(run, number, awaitable)
    except ExceptionGroup as group:
        raise group.exceptions[0] from None
    return [results[number] for number in range(len(awaitables))]


async def run_both[A, B](first: Awaitable[A], second: Awaitable[B]) -> tuple[A, B]:
    """Run two awaitables with results of different types concurrently. An error in one cancels the other."""
    awaitables: list[Awaitable[Any]] = [first, second]
    results = await run_all(awaitables)
    return results[0], results[1]

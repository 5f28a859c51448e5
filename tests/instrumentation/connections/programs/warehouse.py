"""Waits for database connections, each in a span with the name of its case."""

import asyncio
import sqlite3
import time
from contextlib import contextmanager, suppress

import django.db
from django.conf import settings
from opentelemetry import trace
from sqlalchemy import create_engine, event, exc, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session

ONE_CONNECTION = {"pool_size": 1, "max_overflow": 0, "pool_timeout": 0.05}


@contextmanager
def case(name, *errors):
    with trace.get_tracer("warehouse").start_as_current_span(name), suppress(*errors):
        yield


def synchronous():
    engine = create_engine("sqlite:///stock.db", **ONE_CONNECTION)
    with engine.connect(), case("exhausted", exc.TimeoutError):
        engine.connect()
    with case("fast"):
        for _ in range(100):
            engine.connect().close()
    event.listen(engine, "checkout", lambda *_: time.sleep(0.05))
    with case("slow"), Session(engine) as session:
        session.execute(text("SELECT 1"))
    with case("failed", exc.OperationalError):
        create_engine("sqlite:///missing/stock.db").connect()


async def asynchronous():
    engine = create_async_engine("sqlite+aiosqlite:///stock.db", **ONE_CONNECTION)
    async with engine.connect():
        with case("async exhausted", exc.TimeoutError):
            await engine.connect()
    await engine.dispose()
    with case("async failed", exc.OperationalError):
        await create_async_engine("sqlite+aiosqlite:///missing/stock.db").connect()

    async def query():
        async with engine.connect() as connection:
            await connection.execute(text("SELECT 1"))

    async def start_waiting():
        task = asyncio.create_task(query())
        await asyncio.sleep(0)
        await asyncio.sleep(0.06)
        return task

    engine = create_async_engine("sqlite+aiosqlite:///stock.db", pool_size=1, max_overflow=0, pool_timeout=600)
    connection = await engine.connect()
    with case("async cancelled", asyncio.CancelledError):
        task = await start_waiting()
        task.cancel()
        await task
    with case("async slow"):
        task = await start_waiting()
        await connection.close()
        await task
    await engine.dispose()


def drivers():
    with case("driver failed", sqlite3.OperationalError):
        sqlite3.connect("missing/stock.db")
    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "missing/stock.db"}})
    with case("Django failed", django.db.OperationalError):
        django.db.connection.cursor()


synchronous()
asyncio.run(asynchronous())
drivers()

import copy
import gc
import pickle
import sqlite3
import weakref
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from cases import case


class Connection(sqlite3.Connection):
    def cursor(self):
        return super().cursor()

    def execute(self, sql, parameters=()):
        return self.cursor().execute(sql, parameters)


class SlotsConnection(sqlite3.Connection):
    __slots__ = ()


class Cursor(sqlite3.Cursor):
    def execute(self, sql, cursor=()):
        return super().execute(sql, cursor)


@dataclass(frozen=True)
class FrozenError(Exception):
    def __conform__(self, _protocol):
        raise self


class Store:
    connect = sqlite3.dbapi2.connect


connection = Store().connect(":memory:")
with case("real objects", "SELECT"):
    connection.backup(sqlite3.connect(":memory:"))
    cursor = connection.cursor()
    print(cursor.execute("SELECT 1") is cursor, cursor.connection is connection, next(cursor))
    print(sqlite3.Row(cursor, (1,)).keys(), sqlite3.Cursor(connection).connection is connection)
for statement in ["", " ", "/* nothing */", None]:
    with case(f"statement {statement!r}", "sqlite", raises=TypeError):
        print(connection.execute(statement).fetchall())
for statement in [b"SELECT 1", "SELECT '\ud800'"]:
    with case(f"statement {statement!r}", "SELECT", raises=(TypeError, UnicodeError, sqlite3.Warning)):
        connection.execute(statement)
with case("own classes", "SELECT", "SELECT"):
    custom = sqlite3.connect(":memory:", factory=Connection)
    print(type(custom) is Connection, custom.execute(sql="SELECT ?", parameters=[1]).fetchall())
    cursor = connection.cursor(Cursor)
    print(type(cursor) is Cursor, cursor.execute("SELECT ?", cursor=[1]).fetchall())
for number, factory in enumerate([sqlite3.Connection, Connection, SlotsConnection, partial(Connection)]):
    with case(f"factory {number}", "SELECT"):
        sqlite3.connect(":memory:", factory=factory).cursor().execute("SELECT 1")
with case("the cursor of a shortcut", "SELECT", "SELECT"):
    print(connection.execute("SELECT 1").execute("SELECT 2").fetchall())
with case("an immutable exception", "SELECT"):
    try:
        connection.execute("SELECT ?", [FrozenError()])
    except Exception as error:
        print(repr(error))
with case("copies of a function", "SELECT", raises=NotImplementedError):
    copy.deepcopy({"connect": sqlite3.connect})["connect"](":memory:").execute("SELECT 1")
    pickle.loads(pickle.dumps(partial(sqlite3.connect, ":memory:")))().close()
with case("invalid factory", raises=TypeError):
    connection.cursor(None)
with case("a cursor is freed after an error", "WRONG"):
    gc.disable()
    cursor = connection.cursor()
    reference = weakref.ref(cursor)
    with suppress(sqlite3.Error):
        cursor.execute("WRONG")
    del cursor
    print(reference() is None)
with case("instrumented by the program too", "SELECT"):
    from opentelemetry.instrumentation.sqlite3 import SQLite3Instrumentor

    SQLite3Instrumentor.instrument_connection(connection).cursor().execute("SELECT 1")

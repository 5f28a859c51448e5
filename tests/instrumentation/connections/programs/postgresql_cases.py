import asyncio
import sys

import aiopg
import asyncpg
import psycopg
import psycopg2.extras
import psycopg2.sql
import sqlalchemy
from cases import case
from django.conf import settings
from django.db import connection as django_connection
from opentelemetry.instrumentation.psycopg import PsycopgInstrumentor
from opentelemetry.instrumentation.psycopg2 import Psycopg2Instrumentor
from opentelemetry.instrumentation.utils import suppress_instrumentation
from tortoise.backends.sqlite.client import SqliteClient

URL = f"postgresql://postgres@127.0.0.1:{sys.argv[1]}/postgres"


def select(cursor):
    cursor.execute("SELECT 1 AS pieces")
    print(type(cursor), cursor.fetchall())


for driver, instrumentor in [(psycopg, PsycopgInstrumentor), (psycopg2, Psycopg2Instrumentor)]:
    name, sql = driver.__name__, driver.sql
    connection = driver.connect(URL)
    print(connection.cursor_factory)
    for statement in ["", " ", "/* nothing */", 7]:
        with case(f"{name} {statement!r}", "postgres", raises=Exception):
            connection.cursor().execute(statement)
    for statement in [b"SELECT 1", sql.SQL("SELECT 1"), sql.SQL("SELECT {}").format(sql.Literal(1))]:
        with case(f"{name} {statement!r}", "SELECT"):
            connection.cursor().execute(query=statement)
    with case(f"{name} server cursor", "SELECT"), connection.cursor("orders") as cursor:
        select(cursor)
    with case(f"{name} instrumented by the program too", "SELECT"):
        select(instrumentor.instrument_connection(connection).cursor())
    connection.close()

with case("psycopg factories", "SELECT", "SELECT"):

    class Store:
        connect = psycopg.connect

    with Store().connect(URL, cursor_factory=psycopg.ClientCursor) as connection:
        select(connection.cursor())
        select(psycopg.RawCursor(connection))
with case("psycopg2 factories", *["SELECT"] * 4):
    select(psycopg2.connect(URL, connection_factory=psycopg2.extras.RealDictConnection).cursor())
    select(psycopg2.connect(URL, None, psycopg2.extras.NamedTupleCursor).cursor())
    connection = psycopg2.connect(URL)
    select(connection.cursor(cursor_factory=psycopg2.extras.DictCursor))
    connection.cursor_factory = psycopg2.extras.RealDictCursor
    select(connection.cursor())
    psycopg2.extras.register_uuid(conn_or_curs=connection)

for name in ["psycopg", "psycopg2"]:
    with sqlalchemy.create_engine(URL.replace(":", f"+{name}:", 1)).connect() as connection:
        with case(f"SQLAlchemy {name}", "SELECT postgres"):
            print(connection.exec_driver_sql("SELECT 1").all())
        with case(f"SQLAlchemy {name} fails to fetch", "SELECT postgres", raises=sqlalchemy.exc.DBAPIError):
            result = connection.exec_driver_sql("SELECT 1")
            result.cursor.close()
            result.all()

options = {"NAME": "postgres", "USER": "postgres", "HOST": "127.0.0.1", "PORT": sys.argv[1]}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **options}})
with django_connection.cursor() as cursor, case("Django", "SELECT"):
    select(cursor)


async def main():
    with case("psycopg async", "SELECT", "postgres"):
        async with await psycopg.AsyncConnection.connect(URL) as connection:
            print(type(await connection.execute("SELECT 1")))
            await connection.execute("/* nothing */")

    connection = await asyncpg.connect(URL)
    with case("asyncpg", "SELECT", "SELECT", raises=TypeError):
        print(await connection.fetchval(query="SELECT 1"), await connection.fetch("SELECT $1::int", 2))
        await connection.execute(b"SELECT 1")
    await connection.close()

    with case("aiopg", "SELECT", "postgres", raises=psycopg2.ProgrammingError):
        async with aiopg.create_pool(URL, minsize=0, enable_hstore=False) as pool:
            print(type(pool), pool.size)
            async with pool.acquire() as connection, connection.cursor() as cursor:
                await cursor.execute(operation=psycopg2.sql.SQL("SELECT 1"))
                print(type(connection), type(cursor), await cursor.fetchall())
                await cursor.execute("/* nothing */")

    client = SqliteClient(":memory:", connection_name="default")
    with suppress_instrumentation():
        await client.create_connection(with_db=True)
    try:
        with case("Tortoise", "SELECT"):
            await client.execute_script("")
            print(await client.execute_query_dict(query="SELECT 1"))
    finally:
        await client.close()


asyncio.run(main())

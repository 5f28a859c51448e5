import sys
from functools import partial

import mysql.connector
import pymysql
from cases import case

DRIVERS = {
    "PyMySQL": pymysql.connect,
    "PyMySQL with dictionaries": partial(pymysql.connect, cursorclass=pymysql.cursors.SSDictCursor),
    "connector": mysql.connector.connect,
    "connector in Python": partial(mysql.connector.connect, use_pure=True),
    "connector with a pool": partial(mysql.connector.connect, pool_size=1),
}

for name, connect in DRIVERS.items():
    spans = ["SHOW", "shop", "DO"]
    is_without_extension = name.endswith("in Python") or not mysql.connector.HAVE_CEXT
    if name.startswith("connector") and is_without_extension:
        spans.insert(2, "SELECT")  # it reads the SQL mode before it first escapes a parameter
    with case(name, *spans):
        connection = connect(host="127.0.0.1", port=int(sys.argv[1]), user="root", database="shop")
        with connection, connection.cursor() as cursor:
            cursor.execute("SHOW SESSION STATUS LIKE 'Questions'")  # the number of statements that the server got
            print(type(connection), type(cursor), list(cursor))
            cursor.execute("/* nothing */")
            cursor.executemany("DO %s", [(1,), (2,)])

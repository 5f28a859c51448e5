"""The endpoints for databases."""

from spanhouse_access.roles import Action

from spanhouse_query.databases.databases import get_database, list_databases
from spanhouse_query.databases.statements import list_statements
from spanhouse_query.http_api.endpoint import Endpoint

ENDPOINTS = [
    Endpoint("GET /databases", list_databases, "Databases with their callers, the worst first", Action.READ),
    Endpoint("GET /databases/{name:path}", get_database, "Calls to one database over time", Action.READ),
    Endpoint(
        "GET /statements",
        list_statements,
        "The slowest, most frequent and most time-consuming statements of a database",
        Action.READ,
        error_statuses=(404,),
    ),
]

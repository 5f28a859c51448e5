"""The endpoints that read groups of exceptions."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.errors.details import error_group
from spanhouse_query.errors.first_errors import first_errors
from spanhouse_query.errors.groups import error_groups
from spanhouse_query.http_api.endpoint import Endpoint

_read = partial(Endpoint, permission=Action.READ)

ENDPOINTS = [
    _read("GET /errors", error_groups, "Exceptions, grouped by type, message and stack frames"),
    _read("GET /errors/first", first_errors, "First occurrences of each group of exceptions"),
    _read("GET /errors/{id}", error_group, "A group of exceptions with its stack trace"),
]

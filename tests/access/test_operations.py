"""The registry of operations, and calls without HTTP."""

from dataclasses import replace

import pytest
from pydantic import BaseModel
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_access.roles import Action
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.endpoint import Endpoint, bind
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.store_access.compute_budget import MAX_OPERATIONS, ComputationTooLarge, charge

from tests.access.installation import origin, roles


class ItemParameters(Parameters):
    id: str
    cost: int = 1


class Item(BaseModel):
    key: str


def declare(name, method_and_path, permission=Action.READ):
    async def handler(table, context, parameters: ItemParameters) -> Item:
        charge(parameters.cost, 1, "an item")
        return Item(key=f"{table}/{context.reader.tenant}/{parameters.id}")

    handler.__name__ = name
    return Endpoint(method_and_path, handler, name, permission, prefix="")


@pytest.fixture
def operations(shared_store):
    operations = Operations(shared_store, QueryConfig(), AccessControl(shared_store, AccessConfig(is_required=True)))
    endpoints = [declare("get", "GET /items/{id:path}"), declare("put", "PUT /items/{id:path}", Action.CHANGE_RULES)]
    operations.add(bind(endpoints, "items"))
    return operations


@pytest.fixture
async def viewer(start, operations):
    secret = await start().owner.add_token("viewer", roles("viewer@shop"))
    return origin(operations.access.config, {"authorization": f"Bearer {secret}"})


def test_literal_and_longer_paths_are_routed_before_parameters(operations):
    operations.add([declare("history", "GET /items/{id:path}/history"), declare("newest", "GET /items/newest")])

    assert [endpoint.name for endpoint in operations.in_routing_order()] == ["newest", "history", "get", "put"]


@pytest.mark.parametrize(
    ("name", "method_and_path", "message"),
    [
        ("other", "GET,POST /items/{id}", "the same route"),
        ("other", "GET /items/{key}", "the same route"),
        ("get", "GET /other", "the name get"),
    ],
)
def test_duplicate_is_rejected(operations, name, method_and_path, message):
    with pytest.raises(ValueError, match=message):
        operations.add([declare(name, method_and_path)])


def test_endpoint_may_declare_that_it_replaces_another(operations):
    operations.add([replace(declare("other", "GET /items/{id:path}"), replaces=True)])

    assert [endpoint.name for endpoint in operations] == ["put", "other"]


@pytest.mark.anyio
async def test_call_has_the_tenant_and_the_roles_of_its_client(operations, viewer):
    async def status(name, arguments, client=viewer):
        with pytest.raises(Problem) as error:
            await operations.call(name, arguments, client)
        return error.value.status

    assert await operations.call("get", {"id": "7"}, viewer) == Item(key="items/shop/7")
    assert await status("get", {"id": "7", "tenant": "bank"}) == 403
    assert await status("put", {"id": "7"}) == 403
    assert await status("get", {}) == await status("get", {"id": "7", "unknown": 1}) == 400
    assert await status("get", {}, origin(operations.access.config)) == 401


@pytest.mark.anyio
async def test_call_has_the_limits_of_a_request(operations, viewer):
    with pytest.raises(ComputationTooLarge):
        await operations.call("get", {"id": "7", "cost": MAX_OPERATIONS + 1}, viewer)

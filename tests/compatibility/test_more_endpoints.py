from prometheus_client import CollectorRegistry
from spanhouse_access.roles import Action
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import Endpoint, EndpointAdapter
from spanhouse_query.http_api.parameters import NoParameters
from starlette.responses import Response
from starlette.testclient import TestClient


def test_endpoint_with_a_complete_path_and_separate_methods_is_served(open_shared_store):
    async def search(context, parameters: NoParameters) -> Response:
        return Response(context.reader.tenant)

    endpoint = Endpoint("/own/tenant", search, "The tenant", permission=Action.READ, methods=("GET", "POST"))
    with open_shared_store() as store:
        app = create_app(store, registry=CollectorRegistry(), more_endpoints={EndpointAdapter: [endpoint]})
        with TestClient(app) as client:
            assert client.get("/own/tenant").text == client.post("/own/tenant").text == "default"

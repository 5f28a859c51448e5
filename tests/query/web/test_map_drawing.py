from xml.etree import ElementTree

from spanhouse_query.service_map.answer import Edge
from spanhouse_query.web.map_drawing import draw_map


def edge(client, server):
    types = {"client_type": "service", "server_type": "service", "connection": "rpc"}
    return Edge.model_construct(client=client, server=server, calls=1, errors=0, **types)


def test_first_service_stays_left_of_its_callees_if_it_calls_itself():
    svg = ElementTree.fromstring(draw_map([edge("web", "web"), edge("web", "cart"), edge("cart", "stock")]))

    left = {node.findtext("title"): int(node.find("rect").get("x")) for node in svg.iter("g")}
    assert left["web"] < left["cart"] < left["stock"]

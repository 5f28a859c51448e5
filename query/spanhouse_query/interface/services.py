"""Services, their releases and health, and the calls and queues between them."""

from spanhouse_query.queues.answer import State
from spanhouse_query.queues.queues import read_queues
from spanhouse_query.service_map.answer import Edge, NodeType, Place
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.node_names import check_name, closest_names, display_names, qualified_display_names
from spanhouse_query.service_map.nodes import ObservedNode, list_nodes, read_requests, read_services
from spanhouse_query.service_map.peer_services import Peer, find_callees
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.samples import list_calls, measure_callees, measure_edges
from spanhouse_query.service_map.selection import read_map_edges, with_former_name
from spanhouse_query.service_map.service_map import MAX_DEPTH, build_edges
from spanhouse_query.service_map.slowdowns import judge_map
from spanhouse_query.service_map.topology.answer import HealthStatus, Partition, Topology
from spanhouse_query.service_map.topology.health import judge_errors, judge_latency, judge_region
from spanhouse_query.service_map.topology.topology import TopologyParameters, topology
from spanhouse_query.services.judgement import find_openings
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.services.releases import ReleasesParameters, has_versions, read_releases, releases
from spanhouse_query.services.requests import select_requests
from spanhouse_query.services.services import Service, ServicesParameters, services
from spanhouse_query.store_access.ownership import ENVIRONMENT_SQL, Ownership, in_environment, read_recent_ownership
from spanhouse_query.store_access.recount import read_recount_time
from spanhouse_query.store_access.roles import Roles, read_roles
from spanhouse_query.thresholds import (
    FAILING_RATIO,
    MIN_REQUESTS,
    STRICTNESS,
    WORSE_FACTOR,
    Failure,
    Judgement,
    Sample,
    judge,
)

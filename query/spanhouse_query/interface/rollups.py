"""The rollups of requests and calls, for detection."""

from spanhouse_query.service_map.edges import assign_nodes, read_edges, read_progress
from spanhouse_query.service_map.live_spans import may_have_messages
from spanhouse_query.service_map.node_names import show_peers
from spanhouse_query.service_map.rare_peers import join_rare_peers
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import RedSource, select_red_source
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.tiers import DAY_TIER, Tier, retention_start

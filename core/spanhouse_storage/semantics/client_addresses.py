"""Where the addresses of clients are stored. Alerting copies some of them to a metric, and deletions follow them."""

from spanhouse_storage.semantics.conventions import CLIENT_ADDRESS, PEER_ADDRESS

ADDRESS_KEYS = (*CLIENT_ADDRESS, *PEER_ADDRESS)
"""The attributes of a SERVER span that name its client, the best one first."""

FLOOD_METRIC = "traces_flood_share"
"""The metric of the rule `RequestFlood`. Its attributes are `service` and `address`."""

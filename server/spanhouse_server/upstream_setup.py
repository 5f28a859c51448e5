"""Composition of the sender of histograms from the options."""

import hashlib
from functools import partial

from spanhouse_monitors.fleet.snapshot import read_snapshot
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.primary.group import Group
from spanhouse_monitors.upstream.grouping import expand_attributes
from spanhouse_monitors.upstream.options import Noise, UpstreamOptions
from spanhouse_monitors.upstream.upstream import Upstream

from spanhouse_server.configuration.settings import Settings


def create_upstream(settings: Settings, monitors: Monitors, group: Group | None) -> Upstream:
    options = UpstreamOptions(
        collectors=settings.upstream,
        key_file=settings.upstream_key_file,
        tenant=settings.upstream_tenant,
        metrics=settings.upstream_metrics,
        interval=round(settings.upstream_interval * 1000),
        attributes=expand_attributes(settings.upstream_group_by),
        min_nodes=settings.upstream_min_nodes,
        withholds=settings.upstream_withhold,
        noise={metric: Noise(epsilon, bound) for metric, epsilon, bound in settings.upstream_noise},
        link=settings.upstream_link or "",
        # The state from a new primary must replace that from the former one.
        sender=hashlib.sha256(repr(sorted(settings.members)).encode()).hexdigest()[:16] if group else "",
    )
    snapshot = partial(read_snapshot, monitors.nodes, monitors.agreement, withholds=options.withholds)
    return Upstream(monitors.store, monitors.queries, options, snapshot, group.epoch if group else None)

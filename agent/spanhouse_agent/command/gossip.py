"""Gossip in the program: its options, and `spanhouse-agent peers`."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from spanhouse_agent.command.data_directory import is_locked
from spanhouse_agent.command.options import GOSSIP_KEY, CannotStart, Options
from spanhouse_agent.command.status import DEGRADED, HEALTHY, STOPPED
from spanhouse_agent.gossip.view import VIEW_FILE, format_view

if TYPE_CHECKING:
    from spanhouse_agent.gossip.node import Node

_MIN_KEY_BYTES = 32
_STALE_SECONDS = 60


def create_node(options: Options, agent_id: str, last_delivery: Callable[[], float]) -> Node | None:
    """Open the port for gossip, if the options ask for it."""
    (options.data_dir / VIEW_FILE).unlink(missing_ok=True)
    if not options.gossip_listen:
        if options.gossip_peers or options.gossip_webhook or options.gossip_key_file:
            raise CannotStart("gossip has options but no port; set gossip_listen, for example to 0.0.0.0:7946")
        return None
    from spanhouse_agent.gossip.node import Node  # slow to import, and `peers` does not need it

    return Node(
        agent_id=agent_id,
        name=options.host_name,
        listen=options.gossip_listen,
        bootstrap=options.gossip_peers,
        keys=_read_keys(options),
        webhook=options.gossip_webhook,
        directory=options.data_dir,
        last_delivery=last_delivery,
        interval=options.interval,
    )


def describe_peers(options: Options, *, as_json: bool) -> tuple[int, list[str]]:
    """Return the exit code and the lines of `spanhouse-agent peers`."""
    try:
        if not is_locked(options.data_dir):
            return STOPPED, _explain(f"no agent uses {options.data_dir}", as_json=as_json)
        view = json.loads((options.data_dir / VIEW_FILE).read_bytes())
    except FileNotFoundError:
        return STOPPED, _explain("the agent is starting, or runs without gossip_listen", as_json=as_json)
    except OSError as error:
        raise CannotStart(f"cannot read {error.filename}: {error.strerror}") from None
    if time.time() - view["written_at"] > _STALE_SECONDS:
        view["problems"].append("the agent has stopped updating this view")
    is_degraded = view["problems"] or any(agent["state"] in ("suspect", "down") for agent in view["agents"])
    return DEGRADED if is_degraded else HEALTHY, [json.dumps(view)] if as_json else list(format_view(view))


def _explain(problem: str, *, as_json: bool) -> list[str]:
    return [json.dumps({"agents": [], "problems": [problem]}) if as_json else problem]


def _read_keys(options: Options) -> list[bytes]:
    file = options.gossip_key_file
    try:
        keys = (file.read_bytes() if file else os.fsencode(os.environ.get(GOSSIP_KEY, ""))).split()
    except OSError as error:
        raise CannotStart(f"gossip_key_file: cannot read {file}: {error.strerror}") from None
    if not keys or min(map(len, keys)) < _MIN_KEY_BYTES:
        raise CannotStart(
            f"gossip needs a key of at least {_MIN_KEY_BYTES} characters in gossip_key_file or {GOSSIP_KEY}; "
            "create one with `openssl rand -hex 32`"
        )
    return keys

"""Enrolment tokens and agents' tokens, whose hashes all members of a group store.

A token changes only once, when it is revoked. So members merge their copies without a primary or a majority.
"""

import json

from spanhouse_access.directory import Directory
from spanhouse_access.tokens import Kind, Token
from spanhouse_alerting.standby.member import Entry, GroupMember
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import MINUTE_MS

_TOPIC = "tokens"
_KINDS: tuple[Kind, ...] = ("enrolment", "agent")
_SECONDS = 1.0


class SharedTokens:
    def __init__(self, directory: Directory, group: GroupMember) -> None:
        self._tokens = directory.tokens
        self._clock = directory.clock
        self._group = group
        self._stored_versions: dict[str, int] = {}
        self._last_state: object = None

    async def run(self) -> None:
        await Job("share the tokens of agents", self._exchange).repeat(_SECONDS)

    async def _exchange(self) -> None:
        # Once a minute, for what a restore or a command has written, but only in a group that uses enrolment.
        minute = self._clock() // MINUTE_MS if self._stored_versions else None
        if (state := (self._tokens.changes, minute)) != self._last_state:
            await self._share_stored()
            self._last_state = state
        entries = self._group.entries(_TOPIC).values()
        updates = [entry for entry in entries if entry.version > self._stored_versions.get(entry.key, -1)]
        tokens = [Token.from_row(json.loads(entry.value)) for entry in updates]
        if tokens := [token for token in tokens if token.kind in _KINDS]:
            await self._tokens.store(tokens)

    async def _share_stored(self) -> None:
        for token in await self._tokens.find(_KINDS, with_revoked=True):
            if self._stored_versions.get(token.hash) != token.revoked_at:
                self._stored_versions[token.hash] = token.revoked_at
                self._group.share(Entry(_TOPIC, token.hash, token.revoked_at, token.expires_at, json.dumps(token.row)))

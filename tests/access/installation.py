"""The access control of one process, with a clock that tests move."""

from spanhouse_access.administration import Administration
from spanhouse_access.authentication import Authentication
from spanhouse_access.authorization import Authorization
from spanhouse_access.config import AccessConfig
from spanhouse_access.directory import Directory
from spanhouse_access.identity import OWNER_GRANTS, Identity
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Grants
from spanhouse_access.sessions import Sessions
from starlette.datastructures import Headers

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
PASSWORD = "purple anchor window garlic"


def roles(*texts):
    return Grants.parse(texts)


def origin(config, headers=None, peer="127.0.0.1", **options):
    return Origin(config, Headers({"host": "localhost:8080", **(headers or {})}), peer, **options)


class Process:
    def __init__(self, store, clock, **options):
        self.config = AccessConfig(**{"is_required": True, **options})
        self.directory = Directory(store, self.config, clock)
        self.audit = self.directory.audit
        self.authentication = Authentication(self.directory)
        self.authorization = Authorization(self.directory)
        self.sessions = Sessions(self.directory)
        self.owner = Administration(self.directory, Identity("owner", "owner", grants=OWNER_GRANTS))

    def admin(self, *texts):
        return Administration(self.directory, Identity("ada", "password", grants=roles(*texts)))

    async def identify(self, headers=None, **options):
        return await self.authentication.identify(origin(self.config, headers, **options))

    async def identify_session(self, session):
        return await self.identify({"cookie": f"other=1; spanhouse_session_8080={session.secret}"})

    async def add_signed_in_user(self, name, *texts):
        return await self.sessions.accept_invitation(await self.owner.add_user(name, roles(*texts)), PASSWORD, "::1")

"""The access control of one process."""

from prometheus_client import CollectorRegistry
from spanhouse_storage import Store

from spanhouse_access.authentication import Authentication
from spanhouse_access.authorization import Authorization
from spanhouse_access.config import AccessConfig
from spanhouse_access.directory import Directory
from spanhouse_access.enrolment import Enrolments
from spanhouse_access.sessions import Sessions


class AccessControl:
    """The parts of access control that all servers of a process share. The caller runs and closes `directory.audit`."""

    def __init__(self, store: Store, config: AccessConfig, registry: CollectorRegistry | None = None) -> None:
        self.config = config
        self.directory = Directory(store, config, registry=registry)
        self.authentication = Authentication(self.directory)
        self.authorization = Authorization(self.directory)
        self.enrolments = Enrolments(self.directory)
        self.sessions = Sessions(self.directory)

"""The agent's own token, which it creates, saves, and then registers with an enrolment token."""

from __future__ import annotations

import logging
import secrets
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPException
from itertools import chain
from pathlib import Path
from urllib.parse import urlencode

from spanhouse_instrumentation.export.connection import Response, connect
from spanhouse_instrumentation.export.response import explain_wrong_port

from spanhouse_agent.command.options import CannotStart, Options
from spanhouse_agent.delivery.access import CollectorAccess, visible_url
from spanhouse_agent.files import replace_file

_FILE = "token"
_REMOVED = "this host was removed"
_REFUSALS = (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN, HTTPStatus.CONFLICT)

logger = logging.getLogger(__name__)


def prepare_token(options: Options) -> Path | None:
    """Return the file with the agent's own token, if it uses one. The data directory must be locked."""
    if options.key_file:
        if options.enrolment_token:
            raise CannotStart("key_file and enrolment_token are both set; an enrolled agent needs no key_file")
        return None
    path = options.data_dir / _FILE
    if options.enrolment_token and not path.exists():
        _create_token(path)
    return path if path.exists() else None


def _create_token(path: Path) -> None:
    replace_file(path, f"spanhouse_agent_{secrets.token_urlsafe(32)}\n")


class Enrolment:
    """Registers the agent's token, or confirms that it is registered. problems: why the last attempt failed."""

    def __init__(self, options: Options, agent_id: str, access: CollectorAccess) -> None:
        self.problems: list[str] = []
        self._options = options
        self._access = access
        host = {name: getattr(options, name) for name in ("host_name", "location", "region", "zone")}
        self._path = f"/enrol?{urlencode({'id': agent_id, **host})}"

    def attempt(self) -> None:
        """Ask the collectors until one decides. This blocks."""
        problems = [self._remove_tokens(problem) for problem in self._ask_collectors()]
        if problems and problems != self.problems:
            logger.warning("%s; retrying, and keeping undelivered data in the spool", "; ".join(problems))
        elif not problems and not self._access.is_enrolled:
            logger.info("enrolled as %s, with the token in %s", self._options.host_name, self._options.data_dir / _FILE)
        self.problems = problems
        self._access.is_enrolled = not problems

    def _remove_tokens(self, problem: str) -> str:
        token = self._options.enrolment_token
        return self._access.remove_key(problem.replace(token, "[token]") if token else problem)

    def _ask_collectors(self) -> list[str]:
        problems = []
        # In a failover group, the copies are the other members, and can confirm an enrolment. But a copy can also be
        # the backend of a third party, which must neither get the enrolment token nor make the agent replace its own.
        for collector in chain(self._options.collectors, *self._options.copies):
            is_copy = collector not in self._options.collectors
            failure = f"cannot confirm the enrolment at {visible_url(collector)}"
            try:
                response = self._post(collector, {}) if is_copy else self._register(collector)
            except (OSError, HTTPException, ValueError) as error:
                problems.append(f"{failure}: {explain_wrong_port(str(error)) or type(error).__name__}")
                continue
            reason = response.body.decode(errors="replace")
            if (response.status, reason) == (HTTPStatus.OK, "enrolled"):
                return []
            if is_copy:
                if reason.startswith(_REMOVED):
                    problems.append(f"{failure}: {reason}")
                continue
            if response.status in _REFUSALS:
                return [*problems, f"{failure}: {reason}"]
            if response.status < HTTPStatus.TOO_MANY_REQUESTS:
                reason = "it offers no enrolment; use the port for OTLP/HTTP, upgrade Spanhouse, or set key_file"
            problems.append(f"{failure}: HTTP {response.status}: {reason}")
        return problems

    def _register(self, collector: str) -> Response:
        headers = {"x-enrolment-token": self._options.enrolment_token}
        response = self._post(collector, headers)
        if response.status != HTTPStatus.GONE:
            return response
        # The host was removed, and has a newer enrolment token.
        _create_token(self._options.data_dir / _FILE)
        return self._post(collector, headers)

    def _post(self, collector: str, headers: dict[str, str]) -> Response:
        connection = connect(self._access.destination(collector + self._path))
        with closing(connection.http):
            return connection.request("POST", b"", headers, max_bytes=1000)

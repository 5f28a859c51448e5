"""The cookie with the secret of a session."""

from spanhouse_access.authentication import cookie_name
from spanhouse_access.origin import Origin
from spanhouse_access.sessions import Session
from starlette.responses import Response


def set_session_cookie(response: Response, origin: Origin, session: Session | None) -> Response:
    """Set the cookie in a response, or delete it if `session` is None. Return the response."""
    secret, seconds = (session.secret, session.seconds) if session else ("", 0)
    set_cookie(response, origin, cookie_name(origin), secret, seconds)
    return response


def set_cookie(response: Response, origin: Origin, name: str, value: str, seconds: int) -> None:
    """Set a cookie that browsers send only to the paths of Spanhouse, and hide from scripts."""
    path = origin.config.path_prefix or "/"
    response.set_cookie(name, value, seconds, path=path, secure=origin.is_https, httponly=True, samesite="lax")

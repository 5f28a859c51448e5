"""The endpoints for signing in, and those with which the admins of any tenant manage access."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.access.audit import list_records, verify_log
from spanhouse_query.access.me import show_me
from spanhouse_query.access.sign_in import set_password, show_invitation, sign_in, sign_out
from spanhouse_query.access.tokens import add_token, list_tokens, revoke_token
from spanhouse_query.access.users import add_user, change_user, delete_user, invite_user, list_users, sign_out_user
from spanhouse_query.http_api.admission import Audience
from spanhouse_query.http_api.endpoint import Endpoint

_post = partial(Endpoint, error_statuses=(401, 403, 413, 415, 503), is_query=False)
_with_password = partial(_post, success_status=204, error_statuses=(401, 403, 413, 415, 429, 503))
_admin = partial(Endpoint, permission=Action.MANAGE_ACCESS, is_query=False, signals=())
ENDPOINTS = [
    Endpoint(
        "GET /me",
        show_me,
        "The client with its roles, and the ways to sign in",
        Audience.ANYBODY,
        error_statuses=(503,),
        is_query=False,
        signals=(),
    ),
    _with_password("POST /sign-in", sign_in, "Start a session", Audience.PUBLIC),
    _post("POST /sign-out", sign_out, "End the session", Audience.ANYBODY, success_status=204),
    _post("POST /invitation", show_invitation, "The user of an invitation", Audience.PUBLIC),
    _with_password("POST /password", set_password, "Set a password and sign in", Audience.ANYBODY),
    _admin("GET /users", list_users, "Users with their roles"),
    _admin("POST /users", add_user, "Create and invite a user"),
    _admin("PATCH /users/{name}", change_user, "Change, disable or enable a user", success_status=204),
    _admin("DELETE /users/{name}", delete_user, "Delete a user", success_status=204),
    _admin("POST /users/{name}/invitation", invite_user, "Let a user set a new password"),
    _admin("POST /users/{name}/sign-out", sign_out_user, "End all sessions of a user"),
    _admin("GET /tokens", list_tokens, "API tokens with their roles"),
    _admin("POST /tokens", add_token, "Create an API token"),
    _admin("DELETE /tokens/{name}", revoke_token, "Revoke an API token", success_status=204),
    _admin("GET /audit", list_records, "Records of the audit log", expires="audit"),
    _admin("GET /audit/verify", verify_log, "Find edited, missing and moved records of the audit log"),
]

"""An OpenID Connect provider on the loopback interface. It shares no code with the library that Spanhouse uses."""

import hashlib
import hmac
import json
import secrets
import threading
import time
from base64 import urlsafe_b64encode
from contextlib import contextmanager
from urllib.parse import unquote, urlencode

from flask import Flask, redirect, request
from werkzeug.serving import make_server

CLIENT_ID, CLIENT_SECRET = "spanhouse", "client secret"


class Provider:
    """Signs in the user whose `sub` a browser posts to the authorization endpoint, and refuses for any other form.

    users: their claims by `sub`. answer: if set, the form counts as posted, as for a user who is signed in already.
    foreign_scope: answered with `invalid_scope`, even if it is listed, as Keycloak does for a scope of other clients.
    requested_scopes: those of each visit of a browser.
    """

    def __init__(self, users):
        self.users, self.answer, self.foreign_scope, self.requested_scopes = users, None, None, []
        self._requests_by_code = {}
        app = Flask(__name__)
        app.add_url_rule("/.well-known/openid-configuration", view_func=self._describe)
        app.add_url_rule("/authorize", view_func=self._authorize, methods=["GET", "POST"])
        app.add_url_rule("/token", view_func=self._redeem, methods=["POST"])
        self.server = make_server("127.0.0.1", 0, app, threaded=True)
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def _describe(self):
        endpoints = {"authorization_endpoint": f"{self.url}/authorize", "token_endpoint": f"{self.url}/token"}
        return {"issuer": self.url, "scopes_supported": ["openid", "groups"], **endpoints}

    def _authorize(self):
        query, form = request.args, request.form or self.answer
        if (query["client_id"], query["response_type"], query["code_challenge_method"]) != (CLIENT_ID, "code", "S256"):
            return "invalid request", 400
        if request.method == "GET":
            self.requested_scopes.append(query["scope"])
        if self.foreign_scope in query["scope"].split():
            result = {"error": "invalid_scope"}
        elif not form:
            return "Who are you?"
        elif form.get("sub") in self.users:
            result = {"code": secrets.token_urlsafe()}
            self._requests_by_code[result["code"]] = query, form["sub"]
        else:
            result = {"error": "access_denied"}
        return redirect(f"{query['redirect_uri']}?{urlencode(result | {'state': query['state']})}")

    def _redeem(self):
        form, client = request.form, request.authorization
        if not client or (unquote(client.username), unquote(client.password)) != (CLIENT_ID, CLIENT_SECRET):
            return {"error": "invalid_client"}, 401
        query, subject = self._requests_by_code.pop(form["code"], ({}, None))
        challenge = _encode(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (challenge, form["redirect_uri"]) != (query.get("code_challenge"), query.get("redirect_uri")):
            return {"error": "invalid_grant"}, 400
        now = int(time.time())
        claims = {"iss": self.url, "aud": CLIENT_ID, "iat": now, "exp": now + 3600, "nonce": query["nonce"]}
        parts = {"alg": "HS256"}, claims | {"sub": subject} | self.users[subject]
        content = ".".join(_encode(json.dumps(part).encode()) for part in parts)
        signature = _encode(hmac.digest(CLIENT_SECRET.encode(), content.encode(), "sha256"))
        return {"token_type": "Bearer", "access_token": secrets.token_urlsafe(), "id_token": f"{content}.{signature}"}


@contextmanager
def running_provider(users):
    provider = Provider(users)
    threading.Thread(target=provider.server.serve_forever, args=(0.01,)).start()
    try:
        yield provider
    finally:
        provider.server.shutdown()
        provider.server.server_close()


def _encode(data):
    return urlsafe_b64encode(data).decode().rstrip("=")

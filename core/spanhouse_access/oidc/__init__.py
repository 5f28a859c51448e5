"""Signing in at an OpenID Connect provider, by the authorization code flow with PKCE."""

"""Failures of the operating system and of the store."""

import errno

from spanhouse_storage import Store


def fail_calls(patch, owner, *names, error=None):
    """Let functions of `owner` raise an error, by default that of a full disk."""
    error = error or OSError(errno.ENOSPC, "No space left on device")

    def fail(*_, **__):
        raise error

    for name in names:
        patch.setattr(owner, name, fail)


def record_inserts(patch, before_insert=lambda path, token: None):
    """Return a list that gets the tokens of inserted segments. `before_insert` may raise."""
    insert_segment, tokens = Store.insert_segment, []

    def record(store, path, token, *signal, **options):
        tokens.append(token)
        before_insert(path, token)
        insert_segment(store, path, token, *signal, **options)

    patch.setattr(Store, "insert_segment", record)
    return tokens

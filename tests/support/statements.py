"""A record of the statements of a pool, so that a test that counts them can also show them."""


def record_statements(pool, monkeypatch):
    """Return a list that gets the SQL of each further statement, or the table of an insert."""
    statements = []

    def wrap(method):
        def record_and_run(sql, *args, **kwargs):
            statements.append(sql)
            return method(sql, *args, **kwargs)

        return record_and_run

    for name in ("rows", "raw", "execute", "command", "insert"):
        monkeypatch.setattr(pool, name, wrap(getattr(pool, name)))
    return statements

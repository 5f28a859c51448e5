"""Server spans for ASGI and WSGI applications whose framework has no instrumentation."""

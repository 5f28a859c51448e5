from tests.support.alerting_fixtures import anyio_backend, shared_store, store, webhook  # noqa: F401

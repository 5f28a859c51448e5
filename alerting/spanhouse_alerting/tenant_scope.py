"""The tenant in what leaves Spanhouse, such as ids and links. `default` is omitted, as it is in requests."""

from urllib.parse import quote, urlencode

from spanhouse_storage.tenant import DEFAULT_TENANT


def tenant_field(tenant: str) -> dict[str, str]:
    """Return the field that distinguishes a tenant from `default`."""
    return {} if tenant == DEFAULT_TENANT else {"tenant": tenant}


def alerts_page_url(external_url: str, tenant: str, page: str = "incidents", **parameters: str) -> str:
    """Return a link to a page of alerting for a tenant, or an empty text if the address of the web UI is unknown."""
    query = urlencode(parameters | tenant_field(tenant), safe="/", errors="replace", quote_via=quote)
    return external_url and f"{external_url.rstrip('/')}/{page}?{query}".removesuffix("?")

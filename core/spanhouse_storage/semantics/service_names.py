"""The service of a resource (docs/reference/ingest.md).

Spans and log records are stored with it: see native/src/resources.rs and the collector's `ServiceNames`. The resources
of metrics stay as they were sent, because they determine the ids and the label `job` of series. So readers apply it.
"""

from collections.abc import Collection, Mapping

from spanhouse_storage.semantics.span_columns import first_attribute

UNKNOWN_SERVICE = "unknown_service"
SERVICE_KEYS = (
    "service.name",
    *(f"k8s.{kind}.name" for kind in ("deployment", "statefulset", "daemonset", "cronjob", "job", "container")),
)
"""The attributes that name a service. The first one that a resource has counts."""

_NAME, _NAMESPACE = "attributes['service.name']", "attributes['service.namespace']"
LONG_NAME_SQL = f"concat({_NAMESPACE}, '/', {_NAME})"
_CLAIMS = """
SELECT name, argMin(namespace, since) FROM service_claims
WHERE tenant = {tenant:String} AND renewed > now() - INTERVAL 7 DAY GROUP BY name"""


def needs_namespace_sql(is_active: str = "true") -> str:
    """Return whether the spans of a row in `resources` would be stored as `namespace/name`.

    Claims also cover a service that has sent no span, and stored names cover `qualify_service_names: always`.
    is_active: SQL for the resources whose stored names count.
    """
    is_long = "position(service, '/') > 0"  # lets the index of services skip the others
    stored_names = f"SELECT service FROM resources WHERE tenant = {{tenant:String}} AND {is_long} AND {is_active}"
    return f"""({_NAME} != '' AND {_NAMESPACE} != '' AND NOT startsWith({_NAME}, concat({_NAMESPACE}, '/'))
        AND ({_NAME}, {_NAMESPACE}) NOT IN ({_CLAIMS})
        AND ({_NAME} IN (SELECT name FROM ({_CLAIMS})) OR {LONG_NAME_SQL} IN ({stored_names})))"""


def service_sql(needs_namespace: str) -> str:
    """Return `find_service` in SQL, for a row in `resources`."""
    name = f"coalesce(nullIf({first_attribute(SERVICE_KEYS)}, ''), '{UNKNOWN_SERVICE}')"
    return f"if({needs_namespace}, {LONG_NAME_SQL}, {name})"


def series_with_services_sql(is_active: str = "true") -> str:
    """Return a replacement for the table `metric_series`, whose column `service` has the names that spans have.

    is_active: SQL that selects rows of both this table and `resources` by `last_seen`.
    """
    # `transform` needs arrays that are not empty.
    renamed = f"""(
        SELECT (arrayPushBack(groupArray(id), 0), arrayPushBack(groupArray(own), '{UNKNOWN_SERVICE}'))
        FROM (SELECT id, {service_sql(needs_namespace_sql())} AS own FROM resources
            WHERE tenant = {{tenant:String}} AND {is_active} AND own != service))"""
    return f"""(
        WITH {renamed} AS renamed
        SELECT * REPLACE (transform(resource_id, renamed.1, renamed.2, service::String) AS service) FROM metric_series
        WHERE tenant = {{tenant:String}} AND {is_active})"""


SERIES_WITH_SERVICES = series_with_services_sql()


def find_service(attributes: Mapping[str, str], long_names: Collection[str] = ()) -> str:
    """Return the service of a resource. long_names: the services that are called `namespace/name`."""
    long_name = f"{attributes.get('service.namespace', '')}/{attributes.get('service.name', '')}"
    if long_name in long_names:
        return long_name
    return next(filter(None, map(attributes.get, SERVICE_KEYS)), UNKNOWN_SERVICE)

"""Names that one database gets from the stable semantic conventions and from the earlier ones."""

# Values of `db.system.name` with those of `db.system`.
_EARLIER_SYSTEMS = {
    "actian.ingres": "ingres",
    "aws.dynamodb": "dynamodb",
    "aws.redshift": "redshift",
    "azure.cosmosdb": "cosmosdb",
    "firebirdsql": "firebird",
    "gcp.spanner": "spanner",
    "h2database": "h2",
    "ibm.db2": "db2",
    "ibm.informix": "informix",
    "ibm.netezza": "netezza",
    "intersystems.cache": "intersystems_cache",
    "microsoft.sql_server": "mssql",
    "oracle.db": "oracle",
    "sap.hana": "hanadb",
    "sap.maxdb": "maxdb",
    "softwareag.adabas": "adabas",
}


def earlier_name(name: str) -> str:
    """Return the name that the earlier conventions give to a database. name: `system:namespace`, without an address."""
    system, _, namespace = name.partition(":")
    if system in ("redis", "valkey") and namespace.isdecimal():
        namespace = ""  # `db.redis.database_index` is not a part of stored names
    elif system == "postgresql":
        namespace = namespace.partition("|")[0]  # database|schema
    elif system == "microsoft.sql_server":
        namespace = namespace.rpartition("|")[2]  # instance|database
    system = _EARLIER_SYSTEMS.get(system, system)
    return f"{system}:{namespace}" if namespace else system

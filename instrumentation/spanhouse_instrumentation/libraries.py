"""Names of OpenTelemetry's instrumentations, each with the module whose import loads the instrumentation."""

from __future__ import annotations

# These change modules that are always loaded.
AT_START = frozenset({"exceptions", "logging", "system_metrics", "threading"})

# Instrumentations that have the name of the module.
_MODULE_NAMES = """
    aiobotocore aiokafka aiopg asyncclick asyncio asyncpg boto3 celery click confluent_kafka falcon fastapi flask
    httpx httpx2 jinja2 kafka openai pika psycopg psycopg2 pymemcache pymongo pymssql pymysql redis remoulade requests
    sqlalchemy sqlite3 structlog tornado urllib3
"""
MODULES = {name: name for name in _MODULE_NAMES.split()} | {
    "aio-pika": "aio_pika",
    "aiohttp-client": "aiohttp",
    "aiohttp-server": "aiohttp.web",
    "botocore": "botocore.client",
    "cassandra": "cassandra.cluster",
    "django": "django.core.handlers.base",
    "grpc_aio_client": "grpc",
    "grpc_aio_server": "grpc",
    "grpc_client": "grpc",
    "grpc_server": "grpc",
    "mysql": "mysql.connector",
    "mysqlclient": "MySQLdb",
    "pyramid": "pyramid.config",
    "starlette": "starlette.applications",
    "tortoiseorm": "tortoise",
    "urllib": "urllib.request",
}

# Those that this process has loaded and adjusted so far.
loaded_instrumentations: set[str] = set()

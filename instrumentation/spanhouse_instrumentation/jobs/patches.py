"""The patches for job queues and message brokers, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

INSTRUMENTATIONS: dict[str, dict[str, str]] = {
    "apscheduler": {"apscheduler.schedulers.base": "jobs.apscheduler:separate_jobs"},
    "arq": {"arq": "jobs.arq:trace_jobs"},
    "boto3": {"botocore.client": "jobs.sqs:trace_messages"},
    "django-tasks": {
        "django.tasks.base": "jobs.django_tasks:trace_tasks",
        "django.tasks.backends.immediate": "jobs.django_tasks:trace_immediate_backend",
        "django_tasks.base": "jobs.django_tasks:trace_tasks",
        "django_tasks.backends.immediate": "jobs.django_tasks:trace_immediate_backend",
        "django_tasks_db.models": "jobs.django_tasks:trace_rows",
        "django_tasks_db.management.commands.db_worker": "jobs.django_tasks:trace_worker",
        # Before version 0.12, the backport has the database backend.
        "django_tasks.backends.database.models": "jobs.django_tasks:trace_rows",
        "django_tasks.backends.database.management.commands.db_worker": "jobs.django_tasks:trace_worker",
    },
    "dramatiq": {"dramatiq": "jobs.dramatiq:trace_jobs"},
    "faststream": {"faststream": "jobs.faststream:trace_brokers"},
    "rq": {"rq": "jobs.rq:trace_jobs"},
}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
    if instrumentation == "redis":
        from spanhouse_instrumentation.jobs.polling import hide_polling

        hide_polling(upstream)
    elif instrumentation in ("aio-pika", "aiokafka", "celery", "confluent_kafka", "kafka"):
        from spanhouse_instrumentation.jobs.brokers import repair

        repair(instrumentation, upstream)

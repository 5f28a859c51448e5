from spanhouse_instrumentation.export.span_processor import QueueConfig


def test_opentelemetry_variables_are_read():
    environment = {
        "OTEL_BSP_MAX_QUEUE_SIZE": "100",
        "OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "10",
        "OTEL_BSP_SCHEDULE_DELAY": "250",
    }
    assert QueueConfig(size=100, batch_size=10, delay=0.25) == QueueConfig.read(environment)


def test_invalid_values_are_logged_and_ignored(caplog):
    environment = {"OTEL_BSP_MAX_QUEUE_SIZE": "-1", "OTEL_BSP_SCHEDULE_DELAY": "5s"}
    assert QueueConfig(size=8192, batch_size=512, delay=5.0) == QueueConfig.read(environment)
    assert [line.split(": ")[1].split(" ")[0] for line in caplog.messages] == [
        "OTEL_BSP_MAX_QUEUE_SIZE=-1",
        "OTEL_BSP_SCHEDULE_DELAY=5s",
    ]


def test_batch_is_not_larger_than_queue():
    assert QueueConfig.read({"OTEL_BSP_MAX_QUEUE_SIZE": "100"}).batch_size == 100

"""Export of spans and log records as Parquet or OTLP."""

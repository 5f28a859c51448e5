"""Export of spans, metrics and logs to an endpoint, with retries, fallback endpoints and storage on disk."""

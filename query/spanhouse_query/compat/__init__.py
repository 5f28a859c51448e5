"""The query APIs of Jaeger, Tempo, Prometheus and Loki."""

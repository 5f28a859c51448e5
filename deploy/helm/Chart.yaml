apiVersion: v2
name: spanhouse
description: An OpenTelemetry backend that stores traces, logs and metrics in ClickHouse
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"

# One collector, one query service and one ClickHouse server.
#
# README.md shows how to write .env beside this file, start the services and create the first admin.
# Then send OTLP to localhost:4317 (gRPC) or localhost:4318 (HTTP) and open http://localhost:8080.
name: spanhouse

# By default, Docker keeps the output of a container without limit.
x-logging: &logging
  driver: json-file
  options:
    max-size: 20m
    max-file: "5"

x-spanhouse: &spanhouse
  image: spanhouse:0.6.0
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs:
  - /tmp
  cap_drop:
  - ALL
  security_opt:
  - no-new-privileges:true
  stop_grace_period: 15s
  logging: *logging

x-options: &options
  SPANHOUSE_STORE: http://clickhouse:8123
  SPANHOUSE_STORE_DATABASE: spanhouse
  SPANHOUSE_STORE_USER: spanhouse
  SPANHOUSE_STORE_PASSWORD: &password ${SPANHOUSE_STORE_PASSWORD:?set a password}
  # Taken from .env or the shell. If neither has it, it is not set, and users must sign in.
  SPANHOUSE_ACCESS:

services:
  clickhouse:
    image: docker.io/clickhouse/clickhouse-server:26.12
    restart: unless-stopped
    environment:
      CLICKHOUSE_DB: spanhouse
      CLICKHOUSE_USER: spanhouse
      CLICKHOUSE_PASSWORD: *password
    volumes:
    - clickhouse-data:/var/lib/clickhouse
    # z lets the container read the file on hosts with SELinux.
    - ./kubernetes/clickhouse-logging/logging.xml:/etc/clickhouse-server/config.d/logging.xml:ro,z
    ulimits:
      nofile: 262144
    mem_limit: 4g
    stop_grace_period: 60s
    logging: *logging
    healthcheck:
      # Not on loopback, where the image first runs a temporary server that creates the database.
      test: [CMD, wget, --quiet, --spider, http://clickhouse:8123/ping]
      interval: 5s
      timeout: 3s
      retries: 5
      start_period: 60s

  collector:
    <<: *spanhouse
    build:
      context: ..
      dockerfile: deploy/Containerfile
    command: [collector]
    environment:
      <<: *options
    ports:
    - 127.0.0.1:4317:4317
    - 127.0.0.1:4318:4318
    volumes:
    - collector-log:/var/lib/spanhouse
    mem_limit: 1g
    depends_on:
      clickhouse:
        condition: service_healthy
    healthcheck: &healthcheck
      test: [CMD, python, -Im, spanhouse_cli.health_check]
      interval: 10s
      timeout: 5s
      retries: 3
      start_period: 30m  # for a migration, or the recovery of a large WAL

  query:
    <<: *spanhouse
    # It uses the image of the collector. Two builds that write the same tag at once can fail.
    pull_policy: never
    command: [query]
    environment:
      <<: *options
      # The address that the web UI tells applications to use. Change it with the ports of the collector.
      SPANHOUSE_PUBLIC_OTLP_URL: http://127.0.0.1:4318
      # The query service sends its own traces and metrics to a separate tenant.
      SPANHOUSE_SELF_METRICS_ENDPOINT: http://collector:4318
      SPANHOUSE_SELF_TRACING_ENDPOINT: http://collector:4318
      OTEL_EXPORTER_OTLP_HEADERS: x-scope-orgid=_spanhouse
    ports:
    - 127.0.0.1:8080:8080
    mem_limit: 1g
    depends_on:
      # The collector creates the tables.
      collector:
        condition: service_healthy
    healthcheck: *healthcheck

volumes:
  clickhouse-data:
  collector-log:

# A failover group of three servers, each with its own store, and two agents that report to all of them.
# ../README.md shows how to start it. The web UIs are at https://127.0.0.1:8081, :8082 and :8083.
name: spanhouse-failover

x-spanhouse: &spanhouse
  image: spanhouse:0.6.0
  # Only server-1 builds the image. Two builds that write the same tag at once can fail.
  pull_policy: never
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt:
  - no-new-privileges:true
  stop_grace_period: 15s
  logging:
    driver: json-file
    options:
      max-size: 20m
      max-file: "5"

x-server: &server
  <<: *spanhouse
  command: [up]
  secrets: [members.key, cert.pem, key.pem]
  mem_limit: 3g
  healthcheck: &healthcheck
    test: [CMD, python, -Im, spanhouse_cli.health_check]
    interval: 10s
    timeout: 5s
    retries: 3
    start_period: 120s

x-server-options: &server-options
  # In the order in which they become the primary.
  SPANHOUSE_MEMBERS: server-1=https://server-1:4318 server-2=https://server-2:4318 server-3=https://server-3:4318
  SPANHOUSE_MEMBERS_KEY_FILE: /run/secrets/members.key
  # Members share receivers and other secrets only over TLS.
  SPANHOUSE_TLS_CERT: /run/secrets/cert.pem
  SPANHOUSE_TLS_KEY: /run/secrets/key.pem
  SPANHOUSE_ACCESS: required
  # It would report only to its own server.
  SPANHOUSE_LOCAL_AGENT: "false"

x-agent: &agent
  <<: *spanhouse
  entrypoint: [spanhouse-agent]
  command: [run]
  secrets: [cert.pem]
  # Allows ping without privileges.
  sysctls:
    net.ipv4.ping_group_range: 10001 10001
  mem_limit: 192m
  # An agent counts as unhealthy while any server is down. It keeps the data for that server on its volume.
  healthcheck:
    <<: *healthcheck
    test: [CMD, spanhouse-agent, status]

x-agent-options: &agent-options
  SPANHOUSE_AGENT_COLLECTORS: https://server-1:4318
  SPANHOUSE_AGENT_COPIES: https://server-2:4318;https://server-3:4318
  SPANHOUSE_AGENT_CA_FILE: /run/secrets/cert.pem
  SPANHOUSE_AGENT_DATA_DIR: /var/lib/spanhouse
  SPANHOUSE_AGENT_INTERVAL: 15s
  SPANHOUSE_AGENT_POLL_INTERVAL: 5s

services:
  server-1:
    <<: *server
    build:
      context: ../..
      dockerfile: deploy/Containerfile
    environment:
      <<: *server-options
      SPANHOUSE_MEMBER: server-1
      SPANHOUSE_PUBLIC_URL: https://127.0.0.1:8081
    ports:
    - 127.0.0.1:8081:8080
    volumes:
    - server-1:/var/lib/spanhouse

  server-2:
    <<: *server
    environment:
      <<: *server-options
      SPANHOUSE_MEMBER: server-2
      SPANHOUSE_PUBLIC_URL: https://127.0.0.1:8082
    ports:
    - 127.0.0.1:8082:8080
    volumes:
    - server-2:/var/lib/spanhouse

  server-3:
    <<: *server
    environment:
      <<: *server-options
      SPANHOUSE_MEMBER: server-3
      SPANHOUSE_PUBLIC_URL: https://127.0.0.1:8083
    ports:
    - 127.0.0.1:8083:8080
    volumes:
    - server-3:/var/lib/spanhouse

  agent-east:
    <<: *agent
    environment:
      <<: *agent-options
      SPANHOUSE_AGENT_HOST_NAME: agent-east
      SPANHOUSE_AGENT_LOCATION: east
    volumes:
    - agent-east:/var/lib/spanhouse

  agent-west:
    <<: *agent
    environment:
      <<: *agent-options
      SPANHOUSE_AGENT_HOST_NAME: agent-west
      SPANHOUSE_AGENT_LOCATION: west
    volumes:
    - agent-west:/var/lib/spanhouse

secrets:
  members.key:
    file: secrets/members.key
  cert.pem:
    file: secrets/cert.pem
  key.pem:
    file: secrets/key.pem

volumes:
  server-1:
  server-2:
  server-3:
  agent-east:
  agent-west:

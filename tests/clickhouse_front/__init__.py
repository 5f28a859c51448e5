"""A ClickHouse server for tests: ClickHouse's HTTP interface in front of the embedded engine, in its own process.

Tests use it to cover the driver, the network and error codes without a real server. Start it with
`tests.clickhouse_front.process.running_front` or `python -m tests.clickhouse_front --path DIR`.
"""

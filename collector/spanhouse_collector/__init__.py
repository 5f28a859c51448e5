"""Spanhouse's collector: receives OpenTelemetry data and exports it to ClickHouse."""

lazy from spanhouse_collector.collector import Collector
lazy from spanhouse_collector.config import CollectorConfig, Rate, RollupConfig

__all__ = ["Collector", "CollectorConfig", "Rate", "RollupConfig"]

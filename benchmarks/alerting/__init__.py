"""The measurements of benchmarks.bench_alerting."""

"""Options of the demo shop."""

from dataclasses import dataclass

from spanhouse_demo.topology import SERVICES, SHOPPER


@dataclass(frozen=True)
class DemoOptions:
    """Options of the demo shop. Raises ValueError for invalid values."""

    otlp_grpc_url: str = "http://127.0.0.1:4317"
    otlp_http_url: str = "http://127.0.0.1:4318"
    ui_url: str = "http://127.0.0.1:8080"
    rate: float = 5.0  # simulated shop visits ("journeys") per second, each with one to five requests
    journeys: int | None = None  # number of visits, None to run until stopped
    seed: int = 1  # determines the random visits
    ready_timeout: float = 30.0  # seconds until all services must be ready
    fault: str | None = None  # name of a service that fails all its requests

    def __post_init__(self) -> None:
        if not 0 < self.rate <= 100:
            raise ValueError(f"rate is {self.rate}: it must be more than 0 and at most 100 journeys per second")
        if self.journeys is not None and self.journeys < 1:
            raise ValueError(f"journeys is {self.journeys}: it must be 1 or more")
        if self.ready_timeout <= 0:
            raise ValueError(f"ready_timeout is {self.ready_timeout}: it must be more than 0 seconds")
        servers = [service.name for service in SERVICES if service.name != SHOPPER]
        if self.fault is not None and self.fault not in servers:
            raise ValueError(f"fault is {self.fault!r}: it must be one of {', '.join(servers)}")

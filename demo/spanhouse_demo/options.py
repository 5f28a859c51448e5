"""Options of the demo shop."""

from dataclasses import dataclass

from spanhouse_demo.fault import FAULTS, Fault


@dataclass(frozen=True)
class DemoOptions:
    """Options of the demo shop. Raises ValueError for invalid values."""

    otlp_grpc_url: str = "http://127.0.0.1:4317"
    otlp_http_url: str = "http://127.0.0.1:4318"
    ui_url: str = "http://127.0.0.1:8080"
    tenant_attribute: str | None = None  # the resource attribute by which the server chooses tenants
    rate: float = 5.0  # simulated shop visits ("journeys") per second, each with one to five requests
    journeys: int | None = None  # number of visits, None to run until stopped
    seed: int = 1  # determines the random visits
    ready_timeout: float = 300.0  # seconds until all services must be ready, also on an overloaded machine
    fault: str | None = None  # keys of `FAULTS`, separated by commas
    fault_after: float = 0.0  # seconds from the opening of the shop until the faults begin
    fault_for: float | None = None  # seconds that the faults last, None until the shop closes

    def __post_init__(self) -> None:
        if not 0 < self.rate <= 100:
            raise ValueError(f"rate is {self.rate}: it must be more than 0 and at most 100 journeys per second")
        if self.journeys is not None and self.journeys < 1:
            raise ValueError(f"journeys is {self.journeys}: it must be 1 or more")
        if self.ready_timeout <= 0:
            raise ValueError(f"ready_timeout is {self.ready_timeout}: it must be more than 0 seconds")
        if not self.fault_after >= 0:
            raise ValueError(f"fault_after is {self.fault_after}: it must be 0 seconds or more")
        if self.fault_for is not None and not self.fault_for > 0:
            raise ValueError(f"fault_for is {self.fault_for}: it must be more than 0 seconds")
        if not self.faults and (self.fault_after or self.fault_for):
            raise ValueError("fault_after and fault_for need a fault, such as --fault network-delay")

    @property
    def faults(self) -> list[Fault]:
        """The faults that `fault` names."""
        names = [] if self.fault is None else [name.strip() for name in self.fault.split(",")]
        for name in names:
            if name not in FAULTS:
                raise ValueError(f"fault is {name!r}: it must be one of {', '.join(FAULTS)}")
        return [FAULTS[name] for name in dict.fromkeys(names)]

    @property
    def expects_errors(self) -> bool:
        """Whether a fault lets requests fail."""
        return any(fault.causes_errors for fault in self.faults)

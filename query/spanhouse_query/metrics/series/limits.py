"""Limits on how many samples one query may read and how many values it may hold."""

from dataclasses import dataclass

from spanhouse_query.store_access.compute_budget import ComputationTooLarge

MAX_SAMPLES = 100_000_000
MAX_CELLS = 10_000_000
MAX_SUBQUERY_STEPS = 10_000_000
"""Below the limit of ClickHouse's time series functions."""


class TooManySamples(ComputationTooLarge):
    """An error for a query that would read more samples, or hold more values in memory, than one query may."""


@dataclass(slots=True)
class Budget:
    """The limits of one query.

    samples: how many samples the query may still read. cells: how many values a matrix of the query may have.
    """

    samples: int = MAX_SAMPLES
    cells: int = MAX_CELLS

    def count_samples(self, samples: int) -> None:
        """Subtract samples that a query has read from the number that it may read.

        Raises TooManySamples if the query has read too many.
        """
        self.samples -= samples
        if self.samples < 0:
            raise TooManySamples(
                f"the query would read more than {MAX_SAMPLES:,} samples; select fewer series or a shorter range"
            )

    def check_cells(self, rows: int, steps: int) -> None:
        """Raise TooManySamples if a matrix with this number of series and time steps is too large for a query."""
        if rows * steps > self.cells:
            raise TooManySamples(
                f"{rows:,} series at {steps:,} steps have more than {self.cells:,} values, the limit of a query; "
                "aggregate, select fewer series or use a longer step"
            )

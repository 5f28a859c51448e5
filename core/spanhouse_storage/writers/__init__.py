"""Series of metrics that several processes write, because their resources are equal. Such a series is *shared*."""

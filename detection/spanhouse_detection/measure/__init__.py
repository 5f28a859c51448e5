"""The first step: totals of requests, calls and messages for each minute or hour, and how complete they are."""

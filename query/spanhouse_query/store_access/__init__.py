"""Access to the store: query execution, time ranges, rollup tiers, and limits on computation."""

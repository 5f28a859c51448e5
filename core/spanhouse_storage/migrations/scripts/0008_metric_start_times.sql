INSERT INTO metric_arrivals (tenant, until, arrived)
SELECT DISTINCT tenant, until, now64(3, 'UTC') FROM metric_numbers_1h WHERE first_started != last_started;

"""The names of query that detection, alerting and monitors use, by topic. They import no other module of query."""

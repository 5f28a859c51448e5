"""Version 2 of the API of Alertmanager, under the path /alertmanager."""

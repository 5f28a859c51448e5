"""The health of a service, with its checks and the services that it depends on."""

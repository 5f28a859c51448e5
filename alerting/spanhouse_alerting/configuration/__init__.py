"""The configuration of all tenants, from files and from the store, and its checks."""

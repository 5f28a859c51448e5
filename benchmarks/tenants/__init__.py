"""The service that a tenant gets while another one overloads the same process."""

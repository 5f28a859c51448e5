"""Records the OpenAPI document and the responses of a real server, from which the manual builds the API reference."""

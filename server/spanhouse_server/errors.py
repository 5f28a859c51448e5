"""Errors that end the server process, with messages for its operator."""


class ServerError(Exception):
    """Error that prevents the server from starting or continuing."""


class ConfigurationError(ServerError):
    """Error for an invalid configuration option, or for an invalid file that an option names."""

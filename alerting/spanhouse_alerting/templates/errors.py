"""Errors of templates."""


class TemplateError(ValueError):
    """Raised if a template cannot be parsed or expanded. The message names the position in the template."""

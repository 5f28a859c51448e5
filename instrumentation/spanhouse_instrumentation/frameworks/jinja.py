"""No error status for a template that Jinja does not find, because programs try several names in turn."""

from __future__ import annotations

from typing import Any

from spanhouse_instrumentation.clients.guard import Function, replace_wrapper


def accept_missing_templates(jinja2: Any) -> None:
    def load_template(trace: Function, load: Function, environment: Any, args: Any, kwargs: Any) -> Any:
        errors = []

        def load_if_present(*args: Any, **kwargs: Any) -> Any:
            try:
                return load(*args, **kwargs)
            except jinja2.TemplateNotFound as error:
                errors.append(error)
                return None

        template = trace(load_if_present, environment, args, kwargs)
        if errors:
            raise errors.pop()
        return template

    replace_wrapper(jinja2.Environment, "_load_template", load_template)

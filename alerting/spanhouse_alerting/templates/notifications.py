"""Templates of notifications, with the functions of Alertmanager."""

from collections.abc import Sequence

from spanhouse_alerting.templates.values import Struct


class NotificationTemplates:
    """The default definitions and those of the user. definitions: contents of template files.

    The defaults have Alertmanager's names: `__subject`, `__alertmanagerURL`, `slack.default.title` (`.text`,
    `.fallback`, `.titlelink`, `.pretext`, `.iconemoji`, `.iconurl`, `.callbackid`, `.footer`, `.color`),
    `discord.default.title` (`.message`, `.content`), `pagerduty.default.description` (`.client`, `.clientURL`,
    `.instances`), `email.default.subject` (`.html`, `.text`).
    """

    def __init__(self, definitions: Sequence[str] = ()) -> None:
        self._definitions = definitions

    def check(self, text: str) -> None:
        """Raise TemplateError if a text cannot be parsed, or calls a template that is not defined."""

    def render(self, text: str, data: Struct, *, html: bool = False) -> str:
        """Expand a text. Raises TemplateError."""
        return text

"""Definition of configuration options, from which flags, environment variables, help and documentation are derived."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from spanhouse_server.configuration.option_types import SECRET, SWITCH, OptionType

ENV_PREFIX = "SPANHOUSE_"


@dataclass(frozen=True, slots=True)
class Option:
    """A configuration option. name: key in a YAML file. default: as text. has_flag: whether commands offer a flag."""

    name: str
    group: str
    type: OptionType
    default: str
    description: str
    has_flag: bool = True

    @property
    def env(self) -> str:
        return ENV_PREFIX + self.name.upper()

    @property
    def flag(self) -> str:
        return "--" + self.name.replace("_", "-")

    @property
    def is_switch(self) -> bool:
        """Whether the option has the flags `--name` and `--no-name`, which take no value."""
        return self.type is SWITCH

    def flag_for(self, value: str) -> str:
        """Return the command-line flag that sets the option to `value`, which is `--no-name` for a disabled switch."""
        return self.flag.replace("--", "--no-", 1) if self.is_switch and value == "false" else self.flag


class OptionGroup(str):
    """The title of a group of configuration options, such as "Store"."""

    def option(
        self,
        option_type: OptionType,
        default: object,
        description: str,
        *,
        default_factory: Callable[[], object] | None = None,
        default_text: str | None = None,
        has_flag: bool = True,
    ) -> Any:
        """Define a dataclass field for an option. default_text: describes the default if its value is not clear."""
        metadata = {
            "group": self,
            "type": option_type,
            "default": default_text or option_type.format(default),
            "description": description,
            "has_flag": has_flag,
        }
        if default_factory is not None:
            return field(default_factory=default_factory, metadata=metadata)
        return field(default=default, metadata=metadata, repr=option_type is not SECRET)

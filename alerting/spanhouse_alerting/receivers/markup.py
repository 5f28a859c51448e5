"""Escaping for chat services. Templates can mention people and disguise links, but labels and annotations cannot."""

import html
import re

_ZERO_WIDTH_SPACE = "\u200b"
# Email addresses stay as they are.
_MENTION = re.compile(r"(?<![A-Za-z0-9])@|@(?=everyone|here)")


def escape_slack(text: str) -> str:
    return _break_mentions(html.escape(text, quote=False))


def escape_markdown(text: str) -> str:
    return break_links(_break_mentions(text))


def break_links(text: str) -> str:
    return text.replace("](", f"]{_ZERO_WIDTH_SPACE}(")


def escape_mattermost(text: str) -> str:
    """Escape Markdown, and the links and mentions of Slack, which Mattermost understands too."""
    return re.sub(r"<(?=!|[^<>|\n]*\|)", "&lt;", escape_markdown(text))


def _break_mentions(text: str) -> str:
    return _MENTION.sub(f"@{_ZERO_WIDTH_SPACE}", text)

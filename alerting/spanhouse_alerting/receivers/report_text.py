"""A report in the markup of a service, within its size limit."""

import html
import re
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from urllib.parse import parse_qsl

from spanhouse_alerting.delivery.exchange import single_line, truncate
from spanhouse_alerting.receivers.markup import break_links, escape_markdown, escape_mattermost, escape_slack
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.report import Report
from spanhouse_alerting.tenant_scope import alerts_page_url

_MAX_PART_LENGTH = 400
_SYMBOLS = {"failing": "✗", "warning": "!", "unknown": "?", "ok": "✓", "info": "•"}


@dataclass(frozen=True, slots=True)
class Markup:
    """How a service writes text, headings and links."""

    escape: Callable[[str], str]
    bold: str = "**{}**"
    link: str = "[{text}]({url})"
    newline: str = "\n"
    escape_url: Callable[[str], str] = str


def _escape_emphasis(text: str) -> str:
    return re.sub(r"[][\\*_~`|]", r"\\\g<0>", text)


PLAIN = Markup(str, "{}", "{text}: {url}")
HTML = Markup(html.escape, "<b>{}</b>", '<a href="{url}">{text}</a>', "<br>\n", html.escape)
SLACK = Markup(escape_slack, "*{}*", "<{url}|{text}>", escape_url=escape_slack)
DISCORD = Markup(lambda text: _escape_emphasis(escape_markdown(text)))
MATTERMOST = Markup(lambda text: _escape_emphasis(escape_mattermost(text)))
TEAMS = Markup(break_links, newline="\n\n")


@dataclass(frozen=True, slots=True)
class ReportText:
    """A report with what its links need."""

    report: Report
    external_url: str
    tenant: str

    @property
    def title(self) -> str:
        return self.report.title

    @property
    def url(self) -> str:
        return self._url_of(self.report.path)

    def render(self, markup: Markup = PLAIN, max_bytes: int = sys.maxsize) -> str:
        """Return the text without the title. To fit, the longest sections lose their last entries, and say so."""
        count = max(len(section.entries) for section in self.report.sections)
        while True:
            text = markup.newline.join(self._lines(markup, count))
            if count == 0 or len(text.encode()) <= max_bytes:
                return text
            count -= 1

    def add_to(self, alert: Alert) -> Alert:
        """Return an alert with the text and the link, for recipients that know only alerts."""
        return replace(alert, annotations={**alert.annotations, "description": self.render()}, generator_url=self.url)

    def _lines(self, markup: Markup, max_entries: int) -> Iterator[str]:
        def quote(text: str) -> str:
            return markup.escape(truncate(single_line(text), _MAX_PART_LENGTH))

        def link(text: str, path: str) -> str:
            return markup.link.format(text=text, url=markup.escape_url(self._url_of(path)))

        for section in self.report.sections:
            yield f"{markup.bold.format(quote(section.title))}: {quote(section.summary)}"
            entries = section.entries[:max_entries]
            for entry in entries:
                line = (
                    f"{_SYMBOLS[entry.state]} {quote(entry.title)}: {quote(entry.text)} {quote(entry.cause)}".rstrip()
                )
                if markup is not PLAIN:  # where an address in each line would bury the text
                    line += f" {link('Details', entry.path)}"
                yield line
            if omitted := section.total - len(entries):
                yield f"… {omitted:,} more in the full report"
            yield ""
        yield link("Full report", self.report.path)

    def _url_of(self, path: str) -> str:
        page, _, query = path.removeprefix("/").partition("?")
        return alerts_page_url(self.external_url, self.tenant, page, **dict(parse_qsl(query)))

"""Messages to the incoming webhooks of Mattermost."""

from collections.abc import Iterator

from spanhouse_runtime.config_file import Problem, Section

from spanhouse_alerting.delivery.exchange import DeliveryError
from spanhouse_alerting.delivery.http import HttpError, request
from spanhouse_alerting.delivery.message import Message, without_empty
from spanhouse_alerting.files.connections import File, SecretUrl
from spanhouse_alerting.files.integrations import HttpIntegration, named_template
from spanhouse_alerting.receivers.markup import escape_mattermost
from spanhouse_alerting.receivers.report_text import MATTERMOST, ReportText
from spanhouse_alerting.receivers.slack import SlackField

_MAX_LENGTH = 16_383
_MARKUP_KEYS = ("fallback", "pretext", "title", "text")
# Mattermost reports an unknown webhook with the status 400. Newer versions do not name the cause.
_WEBHOOK_ERRORS = ("web.incoming_webhook.invalid.app_error", "web.incoming_webhook.general.app_error")


class Attachment(Section):
    fallback: str = ""
    color: str = ""
    pretext: str = ""
    title: str = ""
    title_link: str = ""
    text: str = ""
    author_name: str = ""
    author_link: str = ""
    author_icon: str = ""
    fields: tuple[SlackField, ...] = ()
    image_url: str = ""
    thumb_url: str = ""
    footer: str = ""
    footer_icon: str = ""


class Props(Section):
    card: str = ""


class Priority(Section):
    priority: str = ""
    requested_ack: bool = False
    persistent_notifications: bool = False


class MattermostConfig(HttpIntegration, Attachment):
    """Without `attachments`, the entry itself has the keys of one attachment."""

    global_prefix = "mattermost_"
    required = ("webhook_url",)
    address_keys = ("webhook_url", "channel")

    webhook_url: SecretUrl | None = None
    webhook_url_file: File | None = None
    channel: str = ""
    username: str = named_template("mattermost.default.username")
    icon_url: str = ""
    icon_emoji: str = ""
    type: str = ""
    fallback: str = named_template("mattermost.default.fallback")
    color: str = named_template("mattermost.default.color")
    title: str = named_template("mattermost.default.title")
    title_link: str = named_template("mattermost.default.titlelink")
    text: str = named_template("mattermost.default.text")
    attachments: tuple[Attachment, ...] = ()
    props: Props = Props()
    priority: Priority = Priority()

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        for key in Attachment.model_fields if self.attachments else ():
            if key != "text" and key in self.model_fields_set:
                yield (key,), "this key has no effect beside attachments"
        name = self.priority.priority.lower()
        for key, names in (("requested_ack", ("urgent", "important")), ("persistent_notifications", ("urgent",))):
            if getattr(self.priority, key) and "{{" not in name and name not in names:
                yield ("priority", key), f"this key has no effect unless the priority is {' or '.join(names)}"

    def send(self, message: Message) -> str:
        markup = message.escaped(escape_mattermost)
        card = _render(markup, self.props.card)
        plain_keys = ("channel", "username", "icon_url", "icon_emoji", "type")
        payload = without_empty(
            **{key: message.render(getattr(self, key)) for key in plain_keys},
            text=_render(markup, self.text, markup.body) if self.attachments else "",
            attachments=[_describe(attachment, message, markup) for attachment in self.attachments or [self]],
            props={"card": card} if card else None,
            priority=self._render_priority(message),
        )
        return self._post(message, payload)

    def send_report(self, message: Message, report: ReportText) -> str:
        attachment = {"title": report.title, "fallback": report.title, "text": report.render(MATTERMOST, _MAX_LENGTH)}
        return self._post(message, without_empty(channel=message.render(self.channel), attachments=[attachment]))

    def _post(self, message: Message, payload: object) -> str:
        url = message.exchange.reveal(self.webhook_url, self.webhook_url_file)
        try:
            return request(message.exchange, url, self.http_config, payload).status
        except HttpError as error:
            if error.is_permanent and error.json.get("id") in _WEBHOOK_ERRORS:
                raise DeliveryError(str(error), needs_correction=True) from error
            raise

    def _render_priority(self, message: Message) -> dict[str, object] | None:
        """Return the priority with only the options that Mattermost allows for it."""
        name = message.render(self.priority.priority).strip().lower()
        if name in ("urgent", "important"):
            return {
                "priority": name,
                "requested_ack": self.priority.requested_ack,
                "persistent_notifications": self.priority.persistent_notifications and name == "urgent",
            }
        if name not in ("", "standard"):
            message.warn(f"the priority {name!r} is not urgent, important or standard, using standard")
        return {"priority": "standard"} if name else None


def _describe(attachment: Attachment, message: Message, markup: Message) -> dict[str, object]:
    defaults = {"title": markup.subject, "text": markup.body}
    texts = {
        key: _render(markup if key in _MARKUP_KEYS else message, getattr(attachment, key), defaults.get(key, ""))
        for key in Attachment.model_fields
        if key != "fields"
    }
    fields = [
        without_empty(title=_render(markup, field.title), value=_render(markup, field.value), short=field.short)
        for field in attachment.fields
    ]
    return without_empty(**texts, fields=fields)


def _render(message: Message, text: str, default: str = "") -> str:
    return message.shorten(message.render(text, default), _MAX_LENGTH)

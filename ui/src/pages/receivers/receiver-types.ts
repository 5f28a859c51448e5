/** The types of receivers with their fields, and the settings that a form sends. */
import type { StoredReceiverBody } from "../../api/schemas";

export interface Field {
  key: string;
  label: string;
  placeholder?: string;
  isOptional?: boolean;
  /** Half as wide as the form. */
  isNarrow?: boolean;
}

interface ReceiverType {
  title: string;
  /** Where the user finds the values. */
  hint: string;
  fields: readonly Field[];
}

const webhookUrl = (key: string, placeholder: string): Field => ({ key, label: "Webhook URL", placeholder });
const apiUrl = (key: string, placeholder: string): Field => ({ key, label: "API URL", placeholder, isOptional: true });
const CHANNEL: Field = { key: "channel", label: "Channel", placeholder: "The channel of the webhook", isOptional: true };

export const RECEIVER_TYPES: Readonly<Record<string, ReceiverType>> = {
  webhook: {
    title: "Webhook",
    hint: "Spanhouse posts JSON in the format of Alertmanager to this URL.",
    fields: [
      { key: "url", label: "URL", placeholder: "https://example.org/alerts" },
      { key: "bearer_token", label: "Bearer token", isOptional: true },
    ],
  },
  slack: {
    title: "Slack",
    hint: "Add an incoming webhook to a Slack app, and copy its URL.",
    fields: [webhookUrl("api_url", "https://hooks.slack.com/services/…"), CHANNEL],
  },
  email: {
    title: "Email",
    hint: "Port 465 uses TLS. Other ports use STARTTLS.",
    fields: [
      { key: "to", label: "To", placeholder: "ops@example.org, dev@example.org" },
      { key: "from", label: "From", placeholder: "spanhouse@example.org", isNarrow: true },
      { key: "smarthost", label: "Mail server", placeholder: "mail.example.org:587", isNarrow: true },
      { key: "auth_username", label: "User name", isOptional: true, isNarrow: true },
      { key: "auth_password", label: "Password", isOptional: true, isNarrow: true },
    ],
  },
  pagerduty: {
    title: "PagerDuty",
    hint: "Add the integration Events API v2 to a PagerDuty service, and copy its key.",
    fields: [{ key: "routing_key", label: "Integration key" }, apiUrl("url", "https://events.pagerduty.com/v2/enqueue")],
  },
  msteamsv2: {
    title: "Teams",
    hint: "Create a workflow that posts to a channel when it receives a webhook request, and copy its URL.",
    fields: [webhookUrl("webhook_url", "https://…")],
  },
  discord: {
    title: "Discord",
    hint: "Create a webhook under Integrations in the settings of a channel, and copy its URL.",
    fields: [webhookUrl("webhook_url", "https://discord.com/api/webhooks/…")],
  },
  telegram: {
    title: "Telegram",
    hint: "Create a bot with @BotFather, and add it to the chat.",
    fields: [
      { key: "bot_token", label: "Bot token", isNarrow: true },
      { key: "chat_id", label: "Chat ID", placeholder: "-1001234567890", isNarrow: true },
      apiUrl("api_url", "https://api.telegram.org"),
    ],
  },
  mattermost: {
    title: "Mattermost",
    hint: "Add an incoming webhook under Integrations, and copy its URL.",
    fields: [webhookUrl("webhook_url", "https://chat.example.org/hooks/…"), CHANNEL],
  },
  opsgenie: {
    title: "Opsgenie",
    hint: "Add an API integration to a team, and copy its key.",
    fields: [{ key: "api_key", label: "API key" }, apiUrl("api_url", "https://api.opsgenie.com")],
  },
} satisfies Record<StoredReceiverBody["type"], ReceiverType>;

/** Return the titles of types that are separated by commas. Files can have types that forms lack. */
export function typeTitles(types: string): string {
  const title = (type: string) => RECEIVER_TYPES[type]?.title ?? type.charAt(0).toUpperCase() + type.slice(1);
  return types.split(",").map(title).join(", ");
}

/** Return the name of a type, with a number if a receiver has this name. */
export function suggestName(type: string, usedNames: readonly string[]): string {
  const stem = typeTitles(type).toLowerCase();
  let name = stem;
  for (let number = 2; usedNames.includes(name); number++) name = `${stem}-${number}`;
  return name;
}

/** Replace the keys in an error of the API with the labels of their fields. */
export function describeError(type: string, error: string): string {
  const label = (key: string) => RECEIVER_TYPES[type]?.fields.find((field) => field.key === key)?.label;
  return error
    .replace(/^settings\.(\w+)/, (text, key: string) => label(key) ?? text)
    .replace(/\bauth_\w+|\w+(?= has changed)/g, (key) => label(key) ?? key);
}

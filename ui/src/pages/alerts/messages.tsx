import type { NotificationsAnswer } from "../../api/schemas";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { plural, formatTime } from "../../format";
import { link, parameter } from "../../state/location";
import { ActionError, WriteButton } from "./forms";
import { listRange, useAction, useAlertQuery } from "./requests";
import { TruncationNotice } from "./text";
import type { Notification } from "./types";

const EXAMPLE = `# alerting.yaml
config_file: alertmanager.yml

# alertmanager.yml
route: {receiver: team, group_by: [incident]}
receivers:
  - name: team
    webhook_configs:
      - url: https://example.org/hook`;

/** The receivers, and the notifications to them with the failing ones first. */
export function MessagesView() {
  const query = useAlertQuery<NotificationsAnswer>("/api/v1/notifications", listRange.value);
  return (
    <QueryContent query={query}>
      {({ notifications, receivers, meta }) => (
        <>
          <h2>Receivers</h2>
          <ul class="alert-items">
            {receivers.map((name) => (
              <Receiver key={name} name={name} />
            ))}
          </ul>
          {receivers.every((name) => name === "log") && <ReceiverHelp />}
          <h2>Messages</h2>
          {notifications.length === 0 && <p class="notice">No messages in this time range.</p>}
          <MessageList messages={notifications} />
          <TruncationNotice meta={meta} hint="Select a shorter time range." />
        </>
      )}
    </QueryContent>
  );
}

function Receiver({ name }: { name: string }) {
  const [{ isRunning, result, error }, send] = useAction<Notification>("POST", "/api/v1/notifications/test");
  const failures = result?.attempts.filter(({ delivered }) => !delivered).map(({ response }) => response) ?? [];
  const outcome = result?.attempts.length ? "The test was delivered." : "This receiver sends nothing.";
  return (
    <li class="alert-line" data-row>
      <strong>
        <Name value={name} />
      </strong>
      <span role="status" class={failures.length ? "grows bad" : "grows"}>
        {isRunning ? "Sending…" : failures.length ? `The test failed: ${failures.join("; ")}` : result && outcome}
      </span>
      <ActionError error={error} />
      <WriteButton label={`Send a test to ${name}`} onClick={() => void send({ receiver: name })}>
        Send a test
      </WriteButton>
    </li>
  );
}

function ReceiverHelp() {
  return (
    <section class="card no-alerts">
      <h3>Add a receiver</h3>
      <p>
        Spanhouse only writes notifications to its log. For email, Slack, Discord, PagerDuty or a webhook, write these
        files and start it with <code>--alerting-file alerting.yaml</code>. The second one has Alertmanager's format.
      </p>
      <pre>{EXAMPLE}</pre>
    </section>
  );
}

/** Notifications, which expand to their delivery attempts. */
export function MessageList({ messages }: { messages: readonly Notification[] }) {
  return (
    <ul class="alert-items">
      {messages.map((message) => (
        <li key={message.id} data-row>
          <Message message={message} />
        </li>
      ))}
    </ul>
  );
}

function Message({ message }: { message: Notification }) {
  const { outcome, failing, reason, attempts, incidents } = message;
  const state = outcome !== "due" ? outcome : message.not_sent_because ? "waiting" : failing ? "retrying" : "sending";
  return (
    <details open={failing}>
      <summary>
        <span class={failing ? "badge severity-error" : "badge"}>{state}</span>{" "}
        <Name value={message.title || message.alert_names.join(", ")} />{" "}
        <span class="quiet">
          to <Name value={message.receiver} /> · {reason === "changed" ? message.status : reason} ·{" "}
          {formatTime(message.created)} · {plural(attempts.length, "attempt")}
        </span>
      </summary>
      {message.not_sent_because && (
        <p>
          Not sent from here: <bdi>{message.not_sent_because}</bdi>
        </p>
      )}
      {attempts.map(({ integration, at, delivered, response }) => (
        <p class={delivered ? "" : "bad"}>
          {formatTime(at)} {integration} {delivered ? "delivered" : "failed"}: <bdi>{response}</bdi>
        </p>
      ))}
      {parameter("view") === "messages" && incidents.length > 0 && (
        <p class="tools">
          {incidents.map((id) => (
            <a href={link("/alerts", { incident: id })}>Incident {id}</a>
          ))}
        </p>
      )}
    </details>
  );
}

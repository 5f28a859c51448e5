import { currentMinute } from "../../components/age";
import { QueryContent } from "../../components/query-content";
import { formatUnixTime } from "../../format";
import { parameter, setParameters } from "../../state/location";
import { ActionError, SilenceForm, WriteButton, useForm } from "./forms";
import { formatMatchers } from "./matchers";
import { useAction, useAlertQuery } from "./requests";
import { LinkedText } from "./text";
import type { Silence } from "./types";

/** All silences. The parameter `matchers` opens the form for a new one. */
export function SilencesView() {
  const query = useAlertQuery<Silence[]>("/alertmanager/api/v2/silences", {}, currentMinute.value);
  const [form, open, close] = useForm(parameter("matchers") ? "silence" : undefined);
  const closeForm = () => {
    setParameters({ matchers: "" }, { replace: true });
    close();
  };
  return (
    <>
      <p class="tools">
        <WriteButton onClick={open("silence")}>New silence</WriteButton>
      </p>
      {form && <SilenceForm matchers={parameter("matchers")} close={closeForm} />}
      <QueryContent query={query}>
        {(silences) =>
          silences.length ? (
            <ul class="alert-items">
              {silences.map((silence) => (
                <SilenceItem key={silence.id} silence={silence} />
              ))}
            </ul>
          ) : (
            <p class="notice">No silences. A silence stops the notifications of some alerts for a while.</p>
          )
        }
      </QueryContent>
    </>
  );
}

function SilenceItem({ silence }: { silence: Silence }) {
  const [{ error }, expire] = useAction("DELETE", `/alertmanager/api/v2/silence/${encodeURIComponent(silence.id)}`);
  const { state } = silence.status;
  const matchers = formatMatchers(silence.matchers);
  const [start, end] = [silence.startsAt, silence.endsAt].map((time) => formatUnixTime(Date.parse(time) / 1000));
  return (
    <li>
      <div class="alert-line" data-row>
        <span class={state === "active" ? "badge severity-info" : "badge"}>{state}</span>
        <code class="grows">{matchers}</code>
        <ActionError error={error} />
        {state !== "expired" && (
          <WriteButton label={`Expire ${matchers}`} onClick={() => void expire()}>
            Expire
          </WriteButton>
        )}
      </div>
      <p>
        <span class="quiet">
          {start} to {end} {silence.createdBy && <bdi>by {silence.createdBy}</bdi>}
        </span>{" "}
        <LinkedText value={silence.comment} />
      </p>
    </li>
  );
}

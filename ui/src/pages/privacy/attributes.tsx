import type { ItemCounts, PersonalAttribute } from "../../api/schemas";
import { Name } from "../../components/name";
import { plural } from "../../format";

const PLACES = { span: "spans", log: "log records", metric: "metrics", resource: "resources" };

export function AttributeName({ place, name }: Pick<PersonalAttribute, "place" | "name">) {
  return (
    <span>
      <strong>
        <Name value={name} />
      </strong>{" "}
      <span class="quiet">of {PLACES[place]}</span>
    </span>
  );
}

/** Return a text such as "3 spans, 1 log record", which is empty if all counts are zero. */
export function describeCounts({ span, log, metric }: ItemCounts): string {
  const series = metric && `${metric} series of metrics`;
  return [span && plural(span, "span"), log && plural(log, "log record"), series].filter(Boolean).join(", ");
}

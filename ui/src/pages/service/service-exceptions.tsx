import { useQuery } from "../../api/query";
import type { ErrorsAnswer } from "../../api/schemas";
import { Name, Names } from "../../components/name";
import { spanFilter } from "../../filter/conditions";
import { formatCount, plural } from "../../format";
import { link } from "../../state/location";
import { range } from "../../state/range";

const MAX_GROUPS = 3;

/** The most frequent exceptions of a service, with links to their details. */
export function ServiceExceptions({ service }: { service: string }) {
  const { data } = useQuery<ErrorsAnswer>("/api/v1/errors", { ...range.value, service, limit: MAX_GROUPS });
  if (!data?.groups.length) return null;
  const q = spanFilter(service);
  return (
    <ul class="service-exceptions card" aria-label="Most frequent exceptions">
      {data.groups.map(({ id, type, message, count, versions }) => (
        <li key={id}>
          <a href={link("/errors", { q, chosen: id })}>
            <Name value={type || "Exception"} />
          </a>
          <bdi class="message" title={message}>
            {message}
          </bdi>
          <span class="quiet">
            {plural(count, "time")}
            {versions.length > 0 && " in "}
            <Names values={versions} />
          </span>
        </li>
      ))}
      {data.total > MAX_GROUPS && (
        <li>
          <a href={link("/errors", { q })}>All {formatCount(data.total)} groups of exceptions</a>
        </li>
      )}
    </ul>
  );
}

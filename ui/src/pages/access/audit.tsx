import { useState } from "preact/hooks";

import { type Outcome, requestUrl, sendJson } from "../../api/client";
import { me } from "../../api/me";
import { useQuery } from "../../api/query";
import type { AuditRecord, AuditRecords, AuditVerification } from "../../api/schemas";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { formatTime, plural } from "../../format";
import { linkHere, parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { AUDIT } from "./requests";

const MAX_RECORDS = 1000;
const MAX_FAULTS = 100;

const COLUMNS: readonly Column<AuditRecord>[] = [
  { title: "Time", width: 10.5, cell: ({ at }) => formatTime(at) },
  { title: "Actor", width: "auto", cell: (record) => <Actor {...record} /> },
  { title: "Action", width: "auto", cell: (record) => <Action {...record} /> },
  { title: "Target", width: "auto", priority: 2, cell: ({ target }) => target && <Name value={target} /> },
  { title: "Tenant", width: 8, priority: 3, cell: ({ tenant }) => tenant && <Name value={tenant} /> },
  { title: "Address", width: 10, priority: 4, cell: ({ address }) => address && <Name value={address} /> },
];

/** The latest records of the time range. The parameter `actor` selects those of one user or token. */
export function AuditView() {
  const actor = parameter("actor");
  const parameters = { ...range.value, actor: actor.trim(), limit: MAX_RECORDS };
  const query = useQuery<AuditRecords>(AUDIT, parameters);
  return (
    <>
      {me.value?.roles.includes("admin") && <VerificationForm />}
      <div class="tools">
        <label class="field">
          Actor{" "}
          <input
            type="search"
            data-filter
            placeholder="Exact name"
            value={actor}
            onInput={(event) => setParameters({ actor: event.currentTarget.value }, { replace: true })}
          />
        </label>
      </div>
      <QueryContent query={query}>
        {({ records, truncated }) => (
          <>
            {truncated && (
              <p class="notice">These are the latest {plural(records.length, "record")}. Select an actor or a shorter time range.</p>
            )}
            {records.length ? (
              <Table caption="Audit log" columns={COLUMNS} rows={records} rowKey={({ hash }) => hash} />
            ) : (
              <p class="notice">No records in this time range.</p>
            )}
          </>
        )}
      </QueryContent>
    </>
  );
}

function Actor({ actor, method }: AuditRecord) {
  return (
    <>
      {actor && (
        <a href={linkHere({ actor })}>
          <Name value={actor} />
        </a>
      )}{" "}
      {!(actor === "owner" && method === "owner") && <span class="quiet">{actor ? `(${method})` : method}</span>}
    </>
  );
}

function Action({ action, outcome, count }: AuditRecord) {
  const isAllowed = outcome === "allowed";
  const text = `${isAllowed ? "" : `${outcome}: `}${action.replaceAll("_", " ")}${count > 1 ? ` (${plural(count, "time")})` : ""}`;
  return (
    <span class={isAllowed ? "" : "bad"} title={text}>
      {text}
    </span>
  );
}

/** Verifies the records of all tenants, so only their admins see it. */
function VerificationForm() {
  const [head, setHead] = useState("");
  const [{ result, error, isRunning }, setState] = useState<Outcome<AuditVerification> & { isRunning?: boolean }>({});
  const verify = async (event: Event) => {
    event.preventDefault();
    if (isRunning) return;
    setState({ isRunning: true });
    setState(await sendJson<AuditVerification>("GET", requestUrl(`${AUDIT}/verify`, { head: head.trim() })));
  };
  return (
    <form class="card verification" aria-label="Verification" onSubmit={(event) => void verify(event)}>
      <p class="quiet">
        Verification finds edited, missing and reordered records. With a hash from the log of Spanhouse, it also finds a
        cut end and a rewritten chain.
      </p>
      <div class="tools">
        <input
          type="text"
          aria-label="Hash from the log"
          placeholder="Hash from the log (optional)"
          spellcheck={false}
          value={head}
          onInput={(event) => setHead(event.currentTarget.value)}
        />
        <button type="submit">Verify</button>
        <span role="status" class={error || result?.faults.length ? "bad" : ""}>
          {isRunning ? "Verifying…" : (error ?? (result && summarize(result)))}
        </span>
      </div>
      {result && result.faults.length > 0 && (
        <ul aria-label="Faults">
          {result.faults.slice(0, MAX_FAULTS).map((fault) => (
            <li>{fault}</li>
          ))}
          {result.faults.length > MAX_FAULTS && (
            <li>
              <code>spanhouse audit verify</code> lists the others.
            </li>
          )}
        </ul>
      )}
    </form>
  );
}

function summarize({ records, chains, faults }: AuditVerification): string {
  const found = faults.length ? plural(faults.length, "fault") : "No faults";
  return `${found} in ${plural(records, "record")} of ${plural(chains, "chain")}.`;
}

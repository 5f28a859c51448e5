import type { Status } from "../api/types";
import { CopyButton } from "./copy-button";
import "./reduced-mode-notice.css";

/** Says why the collector lacks its native module, with the command that installs it if the user may see that. */
export function ReducedModeNotice({ ingest }: Pick<Status, "ingest">) {
  if (!ingest?.native.problem) return null;
  const [before, command, after] = ingest.native.problem.split(/`(.+)`/);
  return (
    <section class="notice caution with-action reduced-mode" aria-label="Reduced mode">
      <p>
        {before}
        {command && <code>{command}</code>}
        {after}.
      </p>
      {command && <CopyButton text={command} />}
    </section>
  );
}

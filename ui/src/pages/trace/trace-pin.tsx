import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import { useQuery } from "../../api/query";
import type { TraceRetention } from "../../api/schemas";
import { Icon } from "../../components/icon";
import { showToast } from "../../components/toast";
import { formatTime, formatTimeOrDate } from "../../format";
import { PageActions } from "../../shell/slots";

const REASONS: Record<TraceRetention["reasons"][number], string> = {
  pinned: "pinned",
  incident: "example of an incident",
  error: "example of an error",
  failed: "failed",
  slow: "among the slowest",
};

const describeEnd = (keptUntil: string | null) => (keptUntil ? formatTimeOrDate(keptUntil) : "unpinned");

/** Says until when a stored trace is kept, and adds the button that pins it to the page's header. */
export function TracePin({ id }: { id: string }) {
  const path = `/api/v1/traces/${encodeURIComponent(id)}`;
  const { data } = useQuery<TraceRetention>(`${path}/retention`, {}, { refetchOnUpdate: false });
  const [changed, setChanged] = useState<TraceRetention>();
  const [isSaving, setSaving] = useState(false);
  const retention = changed ?? data;
  const reason = retention?.reasons[0];
  const isPinned = reason === "pinned";
  const toggle = async () => {
    if (isSaving) return;
    setSaving(true);
    const { result, error } = await sendJson<TraceRetention>(isPinned ? "DELETE" : "PUT", `${path}/pin`);
    setSaving(false);
    if (!result) return showToast(`Cannot ${isPinned ? "unpin" : "pin"} the trace: ${error}`, { isError: true });
    setChanged(result);
    const until = describeEnd(result.kept_until);
    const hasExpired = Number(result.kept_until) / 1e6 < Date.now();
    const unpinned = hasExpired ? "Unpinned. The trace is deleted soon" : `Unpinned. Links still work until ${until}`;
    showToast(isPinned ? unpinned : `The trace and its logs are kept until ${until}`);
  };
  const hint = isPinned ? "Remove it from the pinned traces" : "Keep this trace and its logs for longer";
  return (
    <>
      <PageActions>
        <button
          type="button"
          disabled={isDenied("pin_traces")}
          aria-busy={isSaving}
          title={isDenied("pin_traces") ? describeRequirement("pin traces") : hint}
          onClick={() => void toggle()}
        >
          <Icon name="bookmark" /> {isPinned ? "Unpin" : "Pin"}
        </button>
      </PageActions>
      {retention && (
        <span title={retention.kept_until ? formatTime(retention.kept_until) : undefined}>
          Kept {retention.truncated && "in part "}until {describeEnd(retention.kept_until)}
          {reason && ` (${REASONS[reason]}${retention.pinned_by ? ` by ${retention.pinned_by}` : ""})`}
        </span>
      )}
    </>
  );
}

import { useEffect, useLayoutEffect, useState } from "preact/hooks";

import { type Outcome, sendJson } from "../../api/client";
import type { PrivacyPreview, PrivacyRules } from "../../api/schemas";
import { Card } from "../../components/card";
import { showToast } from "../../components/toast";
import { plural } from "../../format";
import { askBeforeLeaving } from "../../state/location";
import { AttributeName, describeCounts } from "./attributes";

const PREVIEW_DELAY_MS = 700;
const LEAVE_QUESTION = "Your changes of the rules are not saved. Leave this page and lose them?";
const EXAMPLE = "# For example:\n- drop: user.id\n- ip_prefix: client.address\n- drop_spans: GET /health";

/** A text, and the revision from which it was edited. */
export type Draft = Pick<PrivacyRules, "text" | "revision">;

interface Props {
  savedText: string;
  draft: Draft;
  /** Without a draft, the editor returns to the saved text. */
  setDraft: (draft: Draft | undefined) => void;
  reload: () => void;
}

/** The saved rules, with a preview while they are changed. */
export function Editor({ savedText, draft: { text, revision }, setDraft, reload }: Props) {
  const [preview, setPreview] = useState<Outcome<PrivacyPreview> & { text?: string }>({});
  const [saving, setSaving] = useState<{ isRunning?: boolean; error?: string | undefined }>({});
  const isChanged = text !== savedText;
  useLayoutEffect(() => (isChanged ? askBeforeLeaving(LEAVE_QUESTION) : undefined), [isChanged]);
  useEffect(() => {
    setSaving({});
    if (!isChanged) return setPreview({});
    let isCurrent = true;
    const timer = setTimeout(async () => {
      const outcome = await sendJson<PrivacyPreview>("POST", "/api/v1/privacy/preview", { text });
      if (isCurrent) setPreview({ ...outcome, text });
    }, PREVIEW_DELAY_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [text, isChanged]);
  const save = async () => {
    setSaving({ isRunning: true });
    const { result, error } = await sendJson<PrivacyRules>("PUT", `/api/v1/privacy/rules?revision=${revision}`, { text });
    setSaving({ error });
    if (!result) return;
    setDraft(result);
    reload();
    showToast("Saved the rules. They apply to new data within seconds.");
  };
  const discard = () => {
    setDraft(undefined);
    reload();
  };
  const isLoading = isChanged && preview.text !== text;
  const error = saving.error ?? preview.error;
  return (
    <Card title="Saved rules">
      <textarea
        aria-label="Rules in YAML"
        rows={Math.min(20, Math.max(6, text.split("\n").length))}
        spellcheck={false}
        autocapitalize="off"
        placeholder={EXAMPLE}
        value={text}
        onInput={(event) => setDraft({ text: event.currentTarget.value, revision })}
      />
      <p class="quiet">
        For attributes: drop, mask, hash, truncate, bucket, ip_prefix, geo, url, scrub, keep. For whole items: drop_spans, drop_logs,
        drop_metrics.
      </p>
      {error && (
        <p class="notice problem" role="alert">
          {error}
          {error.includes("revision") && ". Copy your text, and select Discard to load theirs."}
        </p>
      )}
      <Warnings warnings={preview.result?.warnings ?? []} />
      <div class="tools">
        <button type="button" class="main" disabled={!isChanged || isLoading || saving.isRunning} onClick={() => void save()}>
          Save
        </button>
        <button type="button" disabled={!isChanged} onClick={discard}>
          Discard
        </button>
        <span class="quiet" role="status">
          {isLoading ? "Previewing…" : isChanged && "Not saved"}
        </span>
      </div>
      {preview.result && <Preview {...preview.result} />}
    </Card>
  );
}

export function Warnings({ warnings }: Pick<PrivacyRules, "warnings">) {
  if (!warnings.length) return null;
  return (
    <div class="notice caution" role="alert">
      {warnings.map((warning) => (
        <p key={warning}>{warning.replace(/^saved:/, "Line ")}</p>
      ))}
    </div>
  );
}

function Preview({ sampled, dropped, changes, truncated }: PrivacyPreview) {
  const sample = describeCounts(sampled);
  return (
    <section aria-label="Preview">
      <h3>Preview</h3>
      <p>
        {sample
          ? `Of a sample of ${sample}, these rules drop ${describeCounts(dropped) || "none"}.${changes.length ? "" : " No value changes."}`
          : "There is no data of the last day to try the rules on."}
        {truncated && ` Only ${changes.length} of the changed attributes are shown.`}
      </p>
      <ul>
        {changes.map(({ place, name, before, after, count }) => (
          <li key={`${place} ${name}`}>
            <div>
              <AttributeName place={place} name={name} />
              <small>
                <span class="quiet">Before</span> {before ? <code>{before}</code> : <em>no value</em>}
              </small>
              <small>
                <span class="quiet">After</span> {after === null ? <em>removed</em> : <code>{after}</code>}
              </small>
            </div>
            <span class="quiet">{plural(count, "item")}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

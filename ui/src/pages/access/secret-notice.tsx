import { useEffect, useRef } from "preact/hooks";

import { CopyButton } from "../../components/copy-button";

export interface Secret {
  title: string;
  text: string;
  /** What to do with it. */
  hint: string;
}

/** A token or an invitation, which the service returns only once. It is no dialog, because a stray click closes those. */
export function SecretNotice({ secret: { title, text, hint }, close }: { secret: Secret; close: () => void }) {
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.querySelector("button")?.focus(), [text]);
  return (
    <section ref={section} class="card secret" aria-label={title}>
      <h2>{title}</h2>
      <p>Copy it now: it is shown only once. {hint}</p>
      <pre>{text}</pre>
      <div class="tools">
        <CopyButton text={text} />
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
    </section>
  );
}

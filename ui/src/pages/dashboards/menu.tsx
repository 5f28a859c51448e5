import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";

import { Icon } from "../../components/icon";

/** A button that opens a list of buttons and links. It closes after a click, with Escape, or when it loses the focus. */
export function Menu({ label, children }: { label: string; children: ComponentChildren }) {
  const ref = useRef<HTMLDetailsElement>(null);
  const close = () => ref.current?.removeAttribute("open");
  const closeAndFocus = () => {
    ref.current?.querySelector("summary")?.focus();
    close();
  };
  return (
    <details
      ref={ref}
      class="menu"
      onKeyDown={(event) => event.key === "Escape" && closeAndFocus()}
      onFocusOut={({ currentTarget, relatedTarget }) => currentTarget.contains(relatedTarget as Node | null) || close()}
    >
      <summary aria-label={label} title={label}>
        <Icon name="more" />
      </summary>
      {/* Safari does not focus a clicked button, so the menu would close before the click. */}
      <div onMouseDown={(event) => event.preventDefault()} onClick={closeAndFocus}>
        {children}
      </div>
    </details>
  );
}

import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";

interface Props {
  title: string;
  class: string;
  close: () => void;
  children: ComponentChildren;
}

/** A modal dialog. Escape and a click outside close it; the focus then returns to where it was. */
export function Dialog({ title, class: name, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const isRemoved = useRef(false);
  useEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => {
      // The event of this call arrives later, and must not close a dialog that the user has opened meanwhile.
      isRemoved.current = true;
      element?.close();
    };
  }, []);
  return (
    <dialog
      ref={dialog}
      class={name}
      aria-label={title}
      onClose={() => isRemoved.current || close()}
      onClick={(event) => event.target === dialog.current && close()}
    >
      {children}
    </dialog>
  );
}

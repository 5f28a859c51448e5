import { useState } from "preact/hooks";

import { copyText } from "./clipboard";

/** Copies a string and shows whether that worked. */
export function CopyButton({ text, label = "Copy" }: { text: string; label?: string }) {
  const [message, setMessage] = useState("");
  const handleClick = async () => {
    setMessage((await copyText(text)) ? "Copied" : "Select the text and copy it");
    setTimeout(() => setMessage(""), 2000);
  };
  return (
    <button type="button" onClick={() => void handleClick()}>
      <span aria-live="polite">{message || label}</span>
    </button>
  );
}

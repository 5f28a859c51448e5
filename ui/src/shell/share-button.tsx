import { useEffect, useState } from "preact/hooks";

import { sharedTenant } from "../api/me";
import { copyText } from "../components/clipboard";
import { Icon } from "../components/icon";
import { linkHere } from "../state/location";
import { fixedRangeParameters, hasTimeRange } from "../state/range";

const CONFIRMATION_MS = 2000;

/** Copies a link to the current view with a fixed time range, so that others see the same data later. */
export function ShareButton() {
  const [isCopied, setCopied] = useState(false);
  useEffect(() => {
    if (!isCopied) return;
    const timer = setTimeout(() => setCopied(false), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);
  const share = async () => {
    const time = hasTimeRange.value ? fixedRangeParameters() : {};
    const url = window.location.origin + linkHere({ ...time, tenant: sharedTenant.value });
    if (await copyText(url)) setCopied(true);
    else window.prompt("The browser does not allow copying. Copy this link:", url);
  };
  return (
    <button
      type="button"
      title={hasTimeRange.value ? "Copy a link with a fixed time range" : "Copy a link"}
      onClick={() => void share()}
    >
      <Icon name={isCopied ? "good" : "share"} />
      <span aria-live="polite">{isCopied ? "Copied" : "Share"}</span>
    </button>
  );
}

/** The part of the tab's title that describes the content of a page, such as the name of a trace. */
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";

export const contentTitle = signal("");

/** Put a string before the name of the page in the tab's title, as long as the component is shown. */
export function useTitle(text: string | undefined): void {
  useEffect(() => {
    contentTitle.value = text ?? "";
    return () => void (contentTitle.value = "");
  }, [text]);
}

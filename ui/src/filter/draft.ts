import { useEffect, useState } from "preact/hooks";

import { parameter, setParameters } from "../state/location";

interface FilterDraft {
  text: string;
  setText: (text: string) => void;
  /** Make the text the filter of the page. */
  apply: () => void;
  onSubmit: (event: Event) => void;
}

/** Keep the text of a filter while the user edits it. The URL has the filter that applies. */
export function useFilterDraft(): FilterDraft {
  const filter = parameter("q");
  const [text, setText] = useState(filter);
  useEffect(() => setText(filter), [filter]);
  const apply = () => setParameters({ q: text.trim() });
  const onSubmit = (event: Event) => {
    event.preventDefault();
    apply();
  };
  return { text, setText, apply, onSubmit };
}

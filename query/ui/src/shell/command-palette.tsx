import { useMemo, useState } from "preact/hooks";

import { useQuery } from "../api/query";
import { servicesRequest } from "../api/requests";
import type { Services } from "../api/types";
import { type Option, OptionList, useOptionList } from "../components/option-list";
import { link, navigate } from "../state/location";
import { Dialog } from "./dialog";
import { paletteIsOpen } from "./open-dialogs";
import { availablePages } from "./pages";

interface Target extends Option {
  to: string;
}

const MAX_TARGETS = 12;
/** The start of a trace id is enough. */
const TRACE_ID = /^[0-9a-f]{8,32}$/i;

/** A search field that leads to pages, services and traces. */
export function Palette() {
  const [text, setText] = useState("");
  const { data } = useQuery<Services>(...servicesRequest());
  const matches = useMemo(
    () => findTargets(text.trim(), data?.services.map(({ service }) => service) ?? []),
    [text, data],
  );
  const optionList = useOptionList(matches.length, 0);
  const close = () => (paletteIsOpen.value = false);
  const openTarget = (target: Target | undefined) => {
    if (!target) return;
    close();
    navigate(target.to);
  };
  const handleKey = (event: KeyboardEvent) => {
    if (event.key === "Enter") openTarget(matches[optionList.activeIndex]);
    else if (!optionList.handleKey(event)) return;
    event.preventDefault();
  };
  return (
    <Dialog title="Go to" class="palette" close={close}>
      <input
        type="text"
        role="combobox"
        aria-label="Go to"
        aria-expanded="true"
        aria-controls="targets"
        aria-activedescendant={matches[optionList.activeIndex] && `targets-${optionList.activeIndex}`}
        placeholder="Page, service, trace id (at least 8 digits) or filter"
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
          optionList.setActiveIndex(0);
        }}
        onKeyDown={handleKey}
      />
      <OptionList
        id="targets"
        label="Destinations"
        options={matches}
        state={optionList}
        onSelect={(index) => openTarget(matches[index])}
      />
    </Dialog>
  );
}

/** Return the destinations for a text: matching names first, then a trace id, and last a search for traces. */
export function findTargets(text: string, services: readonly string[]): readonly Target[] {
  const pages = availablePages.value.map(({ name, title }) => ({
    text: title,
    description: "Page",
    to: link(`/${name}`),
  }));
  const servicePages = services.map((name) => ({
    text: name,
    description: "Service",
    to: link(`/services/${encodeURIComponent(name)}`),
  }));
  const word = text.toLowerCase();
  const matches = [...pages, ...servicePages]
    .filter((target) => target.text.toLowerCase().includes(word))
    .slice(0, MAX_TARGETS);
  if (!text) return matches;
  const traces = TRACE_ID.test(text) ? [{ text, description: "Trace", to: link(`/traces/${word}`) }] : [];
  return [...matches, ...traces, { text, description: "Find traces", to: link("/traces", { q: toFilter(text) }) }];
}

/** Return a text as a filter. Plain words search for operation names. */
function toFilter(text: string): string {
  return /[=<>~!]|\bexists\b/.test(text)
    ? text
    : `operation =~ ${JSON.stringify(text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))}`;
}

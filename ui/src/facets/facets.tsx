import "./facets.css";

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { useNames } from "../analyze/choices";
import type { Signal } from "../analyze/query";
import { Icon } from "../components/icon";
import { Menu } from "../components/menu";
import { Picker } from "../components/picker";
import { splitNames } from "../filter/conditions";
import type { Selection } from "../pages/logs/selection";
import { parameter, setParameters } from "../state/location";
import { mediaSignal } from "../state/media";
import { Facet } from "./facet";

const isNarrow = mediaSignal("(max-width: 1000px)");

/** The most frequent values of fields and attributes, which change the filter. Users can add to the `children`. */
export function Facets({ signal, selection, children }: { signal: Signal; selection: Selection; children: ComponentChildren }) {
  const [isAdding, setAdding] = useState(false);
  const choices = useNames(signal, isAdding);
  const added = splitNames(parameter("facets"));
  const setAdded = (names: readonly string[]) => setParameters({ facets: names.join(",") });
  return (
    <div class="facets" role="group" aria-label="Facets">
      {signal === "spans" && <p class="quiet">Numbers of matching spans</p>}
      {children}
      {added.map((name) => (
        <Facet key={name} {...{ signal, name, selection }} isOpen remove={() => setAdded(added.filter((other) => other !== name))} />
      ))}
      <Picker
        label="Add a facet"
        placeholder="Add an attribute"
        choices={signal === "logs" ? choices?.filter(({ text }) => !/^(root|trace)\./.test(text)) : choices}
        selected={added}
        add={(name) => setAdded([...added, name])}
        onFocus={() => setAdding(true)}
      />
    </div>
  );
}

/** The place of the facets on a narrow screen. */
export function FacetMenu({ title = "Facets", facets }: { title?: string; facets: ComponentChildren }) {
  return isNarrow.value ? (
    <Menu label="Facets" button={[<Icon name="filter" />, title]} isForm>
      {facets}
    </Menu>
  ) : null;
}

/** Content with the facets at its side on a wide screen. */
export function FacetLayout({ facets, children }: { facets: ComponentChildren; children: ComponentChildren }) {
  return (
    <div class="facet-layout">
      {!isNarrow.value && facets}
      <div class="stack">{children}</div>
    </div>
  );
}

import { parameter, setParameters } from "../../state/location";
import { MEASURES } from "./edge-measures";

export const VIEWS = [
  { name: "", title: "Map" },
  { name: "table", title: "Table" },
  { name: "changes", title: "Changes" },
  { name: "regions", title: "Regions" },
] as const;

/** Buttons for the view of the map and the measure that its edges show. */
export function ViewSwitch() {
  const view = parameter("as");
  return (
    <div class="switches">
      <div class="choice" role="group" aria-label="View">
        {VIEWS.map(({ name, title }) => (
          <button key={name} type="button" aria-pressed={view === name} onClick={() => setParameters({ as: name })}>
            {title}
          </button>
        ))}
      </div>
      {view === "" && (
        <div class="choice" role="group" aria-label="Width and colour of edges">
          {MEASURES.map(({ name, title, description }) => (
            <button
              key={name}
              type="button"
              title={description}
              aria-pressed={selectedMeasure().name === name}
              onClick={() => setParameters({ metric: name === MEASURES[0]!.name ? "" : name })}
            >
              {title}
            </button>
          ))}
        </div>
      )}
    </div>
  );
}

/** Return the measure that the URL selects, or the rate. */
export const selectedMeasure = () => MEASURES.find(({ name }) => name === parameter("metric")) ?? MEASURES[0]!;

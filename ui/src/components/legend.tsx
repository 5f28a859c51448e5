import { type StyledSeries, lineSample } from "./chart-series";

interface Props {
  series: readonly StyledSeries[];
  /** The name of the only visible line, "" for all. Without `select`, the names are not buttons. */
  selected?: string;
  select?: (name: string) => void;
}

/** The names and colours of the lines in a chart. */
export function Legend({ series, selected = "", select }: Props) {
  return (
    <ul class="legend-names">
      {series.map((line) => {
        const name = (
          <>
            <i style={{ background: lineSample(line) }} />
            <bdi>{line.name}</bdi>
          </>
        );
        return (
          <li key={line.name}>
            {select ? (
              <button
                type="button"
                class="plain"
                aria-pressed={selected === line.name}
                title={selected === line.name ? "Show all" : `Show only ${line.name}`}
                onClick={() => select(selected === line.name ? "" : line.name)}
              >
                {name}
              </button>
            ) : (
              name
            )}
          </li>
        );
      })}
    </ul>
  );
}

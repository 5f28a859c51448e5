import { formatUnixTime } from "../format";
import { Name } from "./name";
import { type ChartProps, formatExpected, stepRemarks } from "./chart-series";

/** The values of a chart as a table, newest first. */
export function ChartTable(props: ChartProps) {
  const { title, format, times, series } = props;
  return (
    <div class="scroll numbers" tabIndex={0} role="region" aria-label={title}>
      <table>
        <caption>{title}</caption>
        <thead>
          <tr>
            <th scope="col">Time</th>
            {series.map((line) => (
              <th key={line.name} scope="col" class="number">
                <Name value={line.name} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {times
            .map((time, index) => (
              <tr key={time}>
                <th scope="row">
                  {formatUnixTime(time)} <span class="quiet">{stepRemarks(props, index).join(", ")}</span>
                </th>
                {series.map((line) => {
                  const value = line.values[index] ?? null;
                  const expected = formatExpected(line, index, format);
                  return (
                    <td key={line.name} class="number">
                      {value === null ? "–" : format(value)}
                      {expected && <span class="quiet"> ({expected})</span>}
                    </td>
                  );
                })}
              </tr>
            ))
            .reverse()}
        </tbody>
      </table>
    </div>
  );
}

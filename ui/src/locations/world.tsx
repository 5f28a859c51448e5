import land from "world-atlas/land-110m.json";

import { Card } from "../components/card";
import { StateCounts, StateIcon, stateText } from "../components/state";
import { linkHere } from "../state/location";
import { ASPECT_RATIO, fitView, landPath, type Marker } from "./projection";
import "./world.css";

const LAND = landPath(land);

interface WorldProps {
  /** The worst first. */
  markers: readonly Marker[];
  /** What the markers count. */
  unit: string;
  isTruncated: boolean;
}

/** A map with a marker for each location. The list beside it has the same links, for keyboards and screen readers. */
export function World({ markers, unit, isTruncated }: WorldProps) {
  const view = fitView(markers);
  const keyOf = ({ location, latitude, longitude }: Marker) => [location, latitude, longitude].join();
  const position = ({ latitude, longitude }: Marker) => ({
    left: `${(100 * (longitude - view.x)) / view.width}%`,
    top: `${(100 * (-latitude - view.y)) / view.height}%`,
  });
  return (
    <Card title={`${unit} by location`} class="world">
      <div class="world-drawing" style={{ aspectRatio: ASPECT_RATIO }} aria-hidden="true">
        <svg viewBox={`${view.x} ${view.y} ${view.width} ${view.height}`}>
          {[-360, 0, 360].map((shift) => (
            <path key={shift} d={LAND} transform={`translate(${shift})`} />
          ))}
        </svg>
        {markers.toReversed().map((marker) => (
          <a
            key={keyOf(marker)}
            href={linkHere({ search: marker.location })}
            title={`${marker.location}: ${stateText(marker.state)}`}
            style={position(marker)}
            tabIndex={-1}
          >
            <StateIcon state={marker.state} />
          </a>
        ))}
      </div>
      <ul class="state-items">
        {markers.map((marker) => (
          <li key={keyOf(marker)}>
            <StateIcon state={marker.state} />
            <div>
              <a href={linkHere({ search: marker.location })}>{marker.location}</a>
              <span class="second-line">
                <StateCounts counts={marker.counts} />
              </span>
            </div>
          </li>
        ))}
        {isTruncated && <li>Locations with healthier hosts are left out.</li>}
      </ul>
    </Card>
  );
}

import type { EdgeMeasure } from "./edge-measures";

/** The meaning of the widths and colours of edges. */
export function EdgeLegend({ measure, limits }: { measure: EdgeMeasure; limits: readonly number[] }) {
  return (
    <p class={`legend ${measure.tone}`}>
      <span>{measure.description}:</span>
      {[0, ...limits].map((limit, level) => (
        <span key={level}>
          <svg width={28} height={10} aria-hidden="true" class={`edge level-${level}`}>
            <path class="line" d="M0,5H28" />
          </svg>{" "}
          {level ? `from ${measure.format(limit)}` : limits.length ? "less" : "none"}
        </span>
      ))}
    </p>
  );
}

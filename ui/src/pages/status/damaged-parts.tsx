import type { DamagedPart } from "../../api/schemas";
import { Card } from "../../components/card";

/** The parts of tables whose files are damaged or missing. */
export function DamagedParts({ parts }: { parts: DamagedPart[] }) {
  return (
    <Card title="Damaged parts">
      <ul class="damaged-parts" aria-label="Damaged parts">
        {parts.map(({ message }) => (
          <li key={message}>{message}.</li>
        ))}
      </ul>
      <p class="quiet">
        Check the disk, and run <code>spanhouse verify</code> on the machine of Spanhouse. It names the next step.
      </p>
    </Card>
  );
}

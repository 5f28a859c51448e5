import { PageMenuItems } from "../shell/slots";
import { Icon } from "./icon";

export function ExportItem({ run }: { run: () => void }) {
  return (
    <PageMenuItems>
      <button type="button" onClick={run}>
        <Icon name="download" /> Export as CSV
      </button>
    </PageMenuItems>
  );
}

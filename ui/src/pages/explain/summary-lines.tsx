import "./summary-lines.css";

import type { SummaryLine } from "../../api/schemas";
import { withLineBreaks } from "../../components/name";
import { formatSentence } from "./sentence";

const TITLES = {
  effect: "Effect",
  place: "Place",
  reason: "Also",
  trigger: "Trigger",
  improvement: "Better",
  note: "Note",
};

/** The parts of an answer, each on its own line. `near`: an instant near the times in them. */
export function SummaryLines({ lines, near }: { lines: readonly SummaryLine[]; near: string }) {
  return (
    <>
      {lines.map(({ type, text }) => (
        <p key={text} class="summary-line">
          <strong>{TITLES[type]}</strong> <bdi>{withLineBreaks(formatSentence(text, near))}</bdi>
        </p>
      ))}
    </>
  );
}

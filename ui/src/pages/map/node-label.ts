/** The names in nodes and the space that they need. Widths are estimated, so the layout does not wait for a font. */
import { displayName } from "../../format";
import { NODE } from "./layout/sizes";

const MAX_CHARACTERS = 40;
const FONT_SIZE = 14;
const LARGE_FONT_SIZE = 19;
const PADDING = 32;

/** Shorten a name in its middle, because the ends distinguish names. */
export function truncateMiddle(name: string, maxLength = MAX_CHARACTERS): string {
  const characters = Array.from(displayName(name));
  if (characters.length <= maxLength) return characters.join("");
  const end = Math.floor((maxLength - 1) / 2);
  return [...characters.slice(0, maxLength - 1 - end), "…", ...characters.slice(-end)].join("");
}

/** Return the width of a node that its name fits in. */
export const nodeWidth = (name: string) => Math.max(NODE.width, Math.ceil(emWidth(name) * FONT_SIZE) + PADDING);

/** Return the font size for the name in a small drawing: as large as the node allows. */
export const largeFontSize = (name: string, width: number) =>
  Math.min(LARGE_FONT_SIZE, Math.floor((width - PADDING) / emWidth(name)));

function emWidth(name: string): number {
  let width = 0;
  for (const character of truncateMiddle(name)) {
    if (character >= "\u2000")
      width += 1.15; // East Asian scripts and emoji
    else if ("mwMW@%".includes(character)) width += 0.95;
    else if ("fijlrt.:/ ".includes(character)) width += 0.34;
    else width += character === character.toLowerCase() ? 0.6 : 0.72;
  }
  return width;
}

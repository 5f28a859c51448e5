/** The colours of series. A service gets one by its name. */

const toColour = (number: number) => `var(--c${number})`;

export const SERIES_COLOURS = [1, 2, 3, 4, 5, 6, 7, 8].map(toColour);
/** All colours, in groups of those that look alike in a thin line or a small dot. */
const HUES = [[1, 5, 7], [2, 6, 16], [3, 15], [4, 14], [8, 12], [9], [10, 13], [11]].map((hue) => hue.map(toColour));

/** Return the CSS colour of a service. */
export function serviceColour(name: string): string {
  // FNV-1a. Its low bits are poorly mixed, so the upper half is folded into them.
  let hash = 0x811c9dc5;
  for (let index = 0; index < name.length; index++) hash = Math.imul(hash ^ name.charCodeAt(index), 0x01000193);
  return SERIES_COLOURS[((hash ^ (hash >>> 16)) >>> 0) % SERIES_COLOURS.length]!;
}

/**
 * Return the colours of services that are shown together. The first by name keeps its own colour in each hue. The others
 * get an unused colour in the least used hue, if possible their own. Colours repeat only when none is free.
 */
export function serviceColours(names: readonly string[]): string[] {
  const colours = new Map<string, string>();
  const uses = new Map<string, number>();
  const usesOf = (candidate: string) => uses.get(candidate) ?? 0;
  const usesOfHue = (candidate: string) =>
    HUES.find((hue) => hue.includes(candidate))!.reduce((sum, member) => sum + usesOf(member), 0);
  const assign = (name: string, chosen: string) => {
    colours.set(name, chosen);
    uses.set(chosen, usesOf(chosen) + 1);
  };
  const sortedNames = names.toSorted();
  for (const name of sortedNames) {
    if (usesOfHue(serviceColour(name)) === 0) assign(name, serviceColour(name));
  }
  for (const name of sortedNames.filter((other) => !colours.has(other))) {
    const candidates = [serviceColour(name), ...HUES.flat()];
    assign(name, candidates.sort((a, b) => usesOf(a) - usesOf(b) || usesOfHue(a) - usesOfHue(b))[0]!);
  }
  return names.map((name) => colours.get(name)!);
}

/**
 * Return the colour of each item. If several want the same series colour, the first by name keeps it, and the others
 * take the next free ones. Colours repeat only when none is free.
 */
export function distinctColours(items: readonly { name: string; colour: string }[]): string[] {
  const colours = items.map(({ colour }) => colour);
  const used = new Set(colours);
  const claimed = new Set<string>();
  const byName = [...items.entries()].sort(([, a], [, b]) => Number(a.name > b.name) - Number(a.name < b.name));
  for (const [index, { colour }] of byName) {
    const position = SERIES_COLOURS.indexOf(colour);
    if (position >= 0 && claimed.has(colour)) {
      const following = [...SERIES_COLOURS.slice(position), ...SERIES_COLOURS];
      colours[index] = following.find((candidate) => !used.has(candidate)) ?? colour;
      used.add(colours[index]);
    }
    claimed.add(colour);
  }
  return colours;
}

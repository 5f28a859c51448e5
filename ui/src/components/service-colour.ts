/** The colours of services, which depend only on their names. */

/** Ten hues of OKLCH at about equal distances, in two rows of lightness. Red is left out, because it means errors. */
const PALETTE = [
  ...["#d36d02, #feb079", "#ad8604, #eabe4a", "#7d9a05, #b5d265", "#01a760, #71df9c", "#04a19b, #12e0d8"],
  ...["#089ac3, #60d4fe", "#438af1, #a0c6ff", "#8d75eb, #c3baff", "#bb64c8, #eea5fa", "#d75893, #fea5c9"],
  ...["#824103, #c56604", "#6a5205, #a27e03", "#4c5e02, #759007", "#036639, #049c59", "#06625f, #099791"],
  ...["#045e78, #0991b6", "#1351a6, #4582db", "#5740a1, #8470d6", "#7a3185, #ac61b8", "#8f255b, #c55789"],
].map((themes) => `light-dark(${themes})`);
const HUES = 10;

/** Return the CSS colour of a service. */
export function serviceColour(name: string): string {
  // FNV-1a. Its low bits are poorly mixed, so the upper half is folded into them.
  let hash = 0x811c9dc5;
  for (let index = 0; index < name.length; index++) hash = Math.imul(hash ^ name.charCodeAt(index), 0x01000193);
  return PALETTE[((hash ^ (hash >>> 16)) >>> 0) % PALETTE.length]!;
}

/** Whether thin lines of two CSS colours are hard to tell apart: the colours are equal, or neighbours in a row. */
export function areSimilar(first: string, second: string): boolean {
  const [a, b] = [PALETTE.indexOf(first), PALETTE.indexOf(second)];
  return first === second || (Math.floor(a / HUES) === Math.floor(b / HUES) && Math.abs(a - b) === 1);
}

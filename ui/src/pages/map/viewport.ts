/** The visible part of a drawing. A point of the drawing appears at `x + scale * point`. */
import type { Point } from "./layout";

export interface Viewport {
  x: number;
  y: number;
  scale: number;
}

export interface Size {
  width: number;
  height: number;
}

/** How much of the nodes is readable: everything, only names in large letters, or nothing. */
export type DetailLevel = "all" | "names" | "none";

export function detailLevel({ scale }: Viewport): DetailLevel {
  return scale >= 0.7 ? "all" : scale >= 0.25 ? "names" : "none";
}

const MARGIN = 24;
const READABLE_SCALE = 0.5;
/** Show the whole drawing if this scale is enough, rather than hide its last column. */
const MIN_READABLE_SCALE = 0.42;
const [MIN_SCALE, MAX_SCALE] = [0.02, 4];

/** Return a viewport that shows the whole drawing in the centre, without enlarging it. */
export function fitDrawing(drawing: Size, frame: Size): Viewport {
  const ratio = Math.min((frame.width - 2 * MARGIN) / drawing.width, (frame.height - 2 * MARGIN) / drawing.height);
  const scale = clamp(Math.min(1, ratio));
  return {
    x: (frame.width - drawing.width * scale) / 2,
    y: (frame.height - drawing.height * scale) / 2,
    scale,
  };
}

/** Return the whole drawing, or its left part if names would be too small to read. */
export function initialViewport(drawing: Size, frame: Size): Viewport {
  const fitted = fitDrawing(drawing, frame);
  if (fitted.scale >= MIN_READABLE_SCALE) return fitted;
  const place = (length: number, room: number) => (room - length * READABLE_SCALE) / 2;
  return {
    x: Math.max(MARGIN, place(drawing.width, frame.width)),
    y: place(drawing.height, frame.height),
    scale: READABLE_SCALE,
  };
}

/** Zoom while a point of the frame stays in place. */
export function zoomAt(viewport: Viewport, factor: number, point: Point): Viewport {
  const scale = clamp(viewport.scale * factor);
  const ratio = scale / viewport.scale;
  return { x: point.x - (point.x - viewport.x) * ratio, y: point.y - (point.y - viewport.y) * ratio, scale };
}

export function pan(viewport: Viewport, x: number, y: number): Viewport {
  return { ...viewport, x: viewport.x + x, y: viewport.y + y };
}

/** Move and zoom for two fingers that moved from `before` to `after`. */
export function pinch(viewport: Viewport, before: readonly [Point, Point], after: readonly [Point, Point]): Viewport {
  const [from, to] = [middle(...before), middle(...after)];
  const factor = distance(...after) / Math.max(1, distance(...before));
  return zoomAt(pan(viewport, to.x - from.x, to.y - from.y), factor, to);
}

/** Move just far enough to show the area around a point. */
export function reveal(viewport: Viewport, point: Point, around: Size, frame: Size): Viewport {
  const offset = (position: number, half: number, length: number) =>
    Math.max(0, MARGIN + half - position) + Math.min(0, length - MARGIN - half - position);
  const [x, y] = [viewport.x + point.x * viewport.scale, viewport.y + point.y * viewport.scale];
  const [width, height] = [(around.width / 2) * viewport.scale, (around.height / 2) * viewport.scale];
  return pan(viewport, offset(x, width, frame.width), offset(y, height, frame.height));
}

const clamp = (scale: number) => Math.min(MAX_SCALE, Math.max(MIN_SCALE, scale));
const middle = (a: Point, b: Point): Point => ({ x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 });
const distance = (a: Point, b: Point) => Math.hypot(a.x - b.x, a.y - b.y);

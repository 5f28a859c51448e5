/** Sizes in the drawing. */

export interface Point {
  x: number;
  y: number;
}

/** The centre and the width of a node. */
export interface Box extends Point {
  width: number;
}

/** The size of a node. Long names make it wider. */
export const NODE = { width: 156, height: 44 };
/** The height of a node with its margin, and of an edge that passes between nodes. */
export const ROW_HEIGHT = NODE.height + 18;
export const EDGE_HEIGHT = 12;
/** The space between columns, where edges are curved. */
export const COLUMN_GAP = 90;

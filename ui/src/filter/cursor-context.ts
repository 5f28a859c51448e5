/** Determines what a filter can contain at the position of the cursor. */

export interface CursorContext {
  /** A conjunction connects conditions. Undefined if there are no suggestions. */
  expected: "name" | "operator" | "value" | "conjunction" | undefined;
  /** The field or attribute of the current condition. */
  name: string;
  operator: string;
  /** The text from the start of the current word to the cursor, and where that word is. */
  prefix: string;
  start: number;
  end: number;
}

type State = Pick<CursorContext, "expected" | "name" | "operator"> & { isList: boolean };

const TOKEN =
  /\d[\d.]*\s(?:[nuµm]?s|min|[mhdwy])(?![\w.])|(?:span|root|trace|log|resource|point|event|link|instrumentation)\."(?:[^"\\]|\\.)*"?|"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|==|<>|=~|!~|!=|<=|>=|>>|<<|[=<>~]|[(){},]|!|[^\s"(){},=<>~!]+/g;
const COMPLETE_TOKEN = /^(?:[=<>~(){},]|!.|.*[^\\]"$|'.*'$)/s;
const OPERATOR = /^(?:[=<>!~]+|in|has|exists)$/i;
const CONNECTIVE = /^(?:and|or|&&|\|\|)$/i;
const START: State = { expected: "name", name: "", operator: "", isList: false };

/** Return the context at a cursor position, which counts UTF-16 code units like the browser. */
export function contextAt(text: string, caret: number): CursorContext {
  let state = START;
  for (const { 0: token, index: start } of text.matchAll(TOKEN)) {
    const end = start + token.length;
    if (start >= caret) break;
    if (end > caret || (end === caret && !COMPLETE_TOKEN.test(token))) {
      return { ...state, prefix: text.slice(start, caret), start, end };
    }
    state = nextState(state, token);
  }
  return { ...state, prefix: "", start: caret, end: caret };
}

/** Replace the current word. Returns the new text and cursor position, which is ready for the next word. */
export function insertWord(text: string, { start, end }: CursorContext, word: string): [text: string, caret: number] {
  const [before, rest] = [text.slice(0, start), text.slice(end).trimStart()];
  const gap = /(^|[\s({])$/.test(before) ? "" : " ";
  const textBeforeCaret = `${before}${gap}${word} `;
  return [textBeforeCaret + rest, textBeforeCaret.length];
}

function nextState(state: State, token: string): State {
  if (token === "{") return START;
  if (token === "}") return { ...START, expected: "conjunction" };
  if (token === "(") return state.expected === "value" ? { ...state, isList: true } : START;
  if (token === ")") return { ...START, expected: "conjunction" };
  if (token === ",") return { ...state, expected: "value" };
  switch (state.expected) {
    case "name":
      if (/^(?:not|!)$/i.test(token)) return state;
      return { ...state, expected: "operator", name: token.replace(/^-/, "") };
    case "operator":
      if (token.toLowerCase() === "not") return state;
      // The name was plain text.
      if (!OPERATOR.test(token)) return CONNECTIVE.test(token) ? START : nextState(START, token);
      return { ...state, expected: token.toLowerCase() === "exists" ? "conjunction" : "value", operator: token };
    case "value":
      return { ...state, expected: state.isList ? undefined : "conjunction" };
    default:
      if (state.isList) return state;
      return CONNECTIVE.test(token) || OPERATOR.test(token) ? START : nextState(START, token);
  }
}

/** Text with a small part of Markdown. It becomes elements directly, so HTML and the values of variables stay text. */
import type { ComponentChildren } from "preact";

import { withTenant } from "../../../state/tenant";
import type { TextPanel } from "../types";
import { type Values, expandText, expandUrl } from "../variables";
import type { PanelKind } from "./kind";

/** A code block, a heading, a list, or the lines of a paragraph. */
const BLOCK =
  /^```.*\n([^]*?)^```|^#{1,6} +(.+)|((?:^ *(?:[-*]|\d+\.) +.*\n?)+)|((?:^(?!#{1,6} | *(?:[-*]|\d+\.) ).+\n?)+)/gm;
const INLINE = /(`[^`]+`|\*\*[^*]+\*\*|\*[^*\s][^*]*\*|\[[^[\]]+\]\([^\s()]+\))/;
const ALLOWED_URL = /^(https?:\/\/|mailto:|\/(?![/\\]))/i;

export const textKind: PanelKind<TextPanel, string> = {
  defaultTitle: () => "Text",
  load: async ({ text }) => text,
  View: ({ data, values }) => (
    <div class="panel-scroll" tabIndex={0}>
      {[...data.replaceAll("\r\n", "\n").matchAll(BLOCK)].map((block) => toBlock(block, values))}
    </div>
  ),
};

function toBlock([, code, heading, list, paragraph = ""]: RegExpMatchArray, values: Values): ComponentChildren {
  if (code !== undefined) return <pre>{expandText(code, values)}</pre>;
  if (heading) return <h3>{toInline(heading, values)}</h3>;
  if (!list) return <p>{toInline(paragraph, values)}</p>;
  const items = list
    .trimEnd()
    .split("\n")
    .map((line) => <li>{toInline(line.replace(/^ *\S+ */, ""), values)}</li>);
  return /^ *\d/.test(list) ? <ol>{items}</ol> : <ul>{items}</ul>;
}

function toInline(text: string, values: Values): ComponentChildren {
  const expand = (part: string) => expandText(part, values);
  return text.split(INLINE).map((part, index) => {
    if (index % 2 === 0) return expand(part);
    if (part.startsWith("`")) return <code>{expand(part.slice(1, -1))}</code>;
    if (part.startsWith("**")) return <strong>{expand(part.slice(2, -2))}</strong>;
    if (part.startsWith("*")) return <em>{expand(part.slice(1, -1))}</em>;
    const [label = "", target = ""] = part.slice(1, -1).split("](");
    const url = expandUrl(target, values);
    return ALLOWED_URL.test(url) ? <a href={withTenant(url)}>{expand(label)}</a> : expand(part);
  });
}

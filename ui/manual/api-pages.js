/** Renders a page of Markdown for each tag of the OpenAPI document, with the recorded examples. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { API_PAGES, REPOSITORY } from "./paths.js";

const INTRODUCTION =
  "[HTTP API](../api.md) explains times, tenants, credentials and errors. `…` marks where a response is shortened.";
const LIMITS = { minimum: "at least", exclusiveMinimum: "above", maximum: "at most", exclusiveMaximum: "below" };

/** Return the texts of the pages by their paths, from the files that `make api-reference` writes. */
export function readApiPages() {
  const read = (name) => JSON.parse(readFileSync(join(REPOSITORY, "docs/reference", name), "utf-8"));
  return renderApiPages(read("openapi.json"), read("api-examples.json"));
}

/** `examples` has the lines of Markdown for each method and route. */
export function renderApiPages(document, examples) {
  const operations = Object.entries(document.paths).flatMap(([route, item]) =>
    Object.entries(item).map(([method, operation]) => ({ title: `${method.toUpperCase()} ${route}`, ...operation })),
  );
  const pages = new Map();
  const homes = new Map(); // a schema stands on the first page that needs it
  for (const { name: tag } of document.tags) {
    const file = `${tag.toLowerCase().replaceAll(" ", "-")}.md`;
    const members = operations.filter(({ tags }) => tags[0] === tag);
    const messages = members.map((operation) => [operation.requestBody, successOf(operation)]);
    const names = [...findSchemas(document, messages)].filter((name) => !homes.has(name)).sort();
    for (const name of names) homes.set(name, file);
    const blocks = [
      `# ${tag} API`,
      INTRODUCTION,
      ...members.flatMap((operation) => renderOperation(operation, examples[operation.title], homes)),
      names.length ? "## Object types" : "",
      ...names.flatMap((name) => renderSchema(name, document.components.schemas[name], homes)),
    ];
    pages.set(API_PAGES + file, `${blocks.filter(Boolean).join("\n\n").replaceAll(`](${file}#`, "](#")}\n`);
  }
  return pages;
}

const successOf = (operation) => Object.values(operation.responses)[0];

/** Return the names of the schemas to which a part of the document refers, also indirectly. */
function findSchemas(document, value) {
  const referencesIn = (part) => JSON.stringify(part).matchAll(/"#\/components\/schemas\/(.+?)"/g);
  const names = new Set(Array.from(referencesIn(value), ([, name]) => name));
  for (const name of names) {
    for (const [, inner] of referencesIn(document.components.schemas[name])) names.add(inner);
  }
  return names;
}

function renderOperation(operation, example, homes) {
  const parameters = operation.parameters.filter((parameter) => parameter.in !== "header");
  const fields = parameters.map(({ name, schema, description }) => [name, { ...schema, description }]);
  const required = parameters.filter((parameter) => parameter.required).map(({ name }) => name);
  const sentences = Object.entries({ Body: operation.requestBody, Response: successOf(operation) })
    .map(([label, message]) => [label, Object.entries(message?.content ?? {})])
    .filter(([, forms]) => forms.length)
    .map(([label, forms]) => `${label}: ${forms.map((form) => describeContent(...form, homes)).join(" or ")}.`);
  return [
    `## ${operation.title}`,
    `${asText(operation.summary)}. ${operation.description ?? "It needs no role."}`,
    example?.join("\n"),
    renderTable("parameter", fields, required, homes),
    sentences.join(" "),
  ];
}

function describeContent(mediaType, { schema }, homes) {
  if (mediaType === "application/x-www-form-urlencoded") return "a form with the parameters of GET";
  return schema.$ref ? describeType(schema, homes) : `\`${mediaType}\``;
}

function renderSchema(name, schema, homes) {
  return [
    `### ${name}`,
    asText(schema.description),
    schema.properties ? "" : `Type: ${describeType(schema, homes)}.`,
    renderTable("field", Object.entries(schema.properties ?? {}), schema.required ?? [], homes),
  ];
}

function renderTable(heading, fields, required, homes) {
  const rows = fields.map(([name, schema]) => {
    const initial = (schema.default ?? "") === "" ? "" : asCode(schema.default);
    const cells = [`\`${name}\``, describeType(schema, homes), required.includes(name) ? "required" : initial];
    return `| ${[...cells, asText(schema.description)].map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  });
  return rows.length ? [`| ${heading} | type | default | description |`, "|---|---|---|---|", ...rows].join("\n") : "";
}

function describeType(schema, homes) {
  if (schema.$ref) {
    const name = schema.$ref.split("/").at(-1);
    return homes.has(name) ? `[${name}](${homes.get(name)}#${name.toLowerCase()})` : name;
  }
  const options = schema.anyOf ?? schema.oneOf;
  if (options) return [...new Set(options.map((option) => describeType(option, homes)))].join(" or ");
  if (schema.enum) return schema.enum.map(asCode).join(", ");
  if ("const" in schema) return asCode(schema.const);
  if (typeof schema.items === "object") return `list of ${describeElement(schema.items, homes)}`;
  if (typeof schema.additionalProperties === "object") {
    return `map of ${describeElement(schema.additionalProperties, homes)}`;
  }
  const limits = Object.entries(LIMITS)
    .filter(([key]) => key in schema)
    .map(([key, words]) => `${words} ${formatNumber(schema[key])}`);
  const type = [schema.type ?? "any"].flat().join(" or ");
  return limits.length ? `${type} (${limits.join(", ")})` : type;
}

/** Put alternatives into parentheses, so that those of the list or map itself stay apart. */
function describeElement(schema, homes) {
  const description = describeType(schema, homes);
  return schema.anyOf || schema.oneOf || Array.isArray(schema.type) ? `(${description})` : description;
}

const formatNumber = (number) => (Number.isInteger(number) ? BigInt(number).toLocaleString("en") : number);

const asCode = (value) => `\`${typeof value === "string" && value ? value : JSON.stringify(value)}\``;

/** Return a description as one line, in which only backticks are Markdown. */
function asText(description = "") {
  const line = description.trim().replace(/\s+/g, " ");
  return line.replace(/`[^`]*`|([*<[\\~])/g, (match, symbol) => (symbol ? `\\${symbol}` : match));
}

/** Convert the schemas of the OpenAPI document on standard input to TypeScript. With `--check`, only compare. */
import { readFileSync, writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import openapiTS, { astToString } from "openapi-typescript";

const OUTPUT = new URL("../src/api/schemas.d.ts", import.meta.url);
const HEADER = "// Generated from /openapi.json by `make api-types`. Do not edit.";

/** The generator ignores `propertyNames`. Counts by state or severity use it, and always have all keys. */
function expandEnumKeys(_key, schema) {
  const required = schema?.propertyNames?.enum;
  if (!required || schema.additionalProperties.type !== "integer") return schema;
  const properties = Object.fromEntries(required.map((name) => [name, schema.additionalProperties]));
  return { type: "object", description: schema.description, properties, required };
}

/** Pydantic adds the module to a name that several classes have. Keep only the package, so that modules can move. */
function typeName(schemaName) {
  return schemaName.replace(/^spanhouse_(.)([a-z]*)__.*__/, (_, first, rest) => first.toUpperCase() + rest);
}

/** Print a schema as a type of its own, with only the descriptions in its comments. */
function declare({ name, type }) {
  const definition = astToString(type)
    .replace(/components\["schemas"\]\["(\w+)"\]/g, (_, schemaName) => typeName(schemaName))
    .replace(/( *)\/\*\*.*?\*\/\n/gs, (comment, indent) => {
      const description = /@description (.*?)\s*(\* @|\*\/)/s.exec(comment)?.[1];
      return description ? `${indent}/** ${description} */\n` : "";
    });
  return `export type ${typeName(name.text)} = ${definition.trim()};`;
}

const document = JSON.parse(await text(process.stdin), expandEnumKeys);
const components = (await openapiTS({ ...document, paths: {} })).find(({ name }) => name?.text === "components");
const schemas = components.members.find(({ name }) => name.text === "schemas").type.members;
const source = `${[HEADER, ...schemas.map(declare).sort()].join("\n\n")}\n`;

if (!process.argv.includes("--check")) {
  writeFileSync(OUTPUT, source);
} else if (readFileSync(OUTPUT, "utf8") !== source) {
  console.error("ui/src/api/schemas.d.ts differs from the OpenAPI document: run `make api-types`");
  process.exitCode = 1;
}

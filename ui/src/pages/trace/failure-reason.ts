/** Says why a span counts as failed although it has no status. */
import { HTTP_STATUS, RPC_STATUS } from "../../conventions";
import { type OtlpSpan, attributeText } from "./otlp";

/** Attributes that can fail a span, with the values that do. The most telling one comes first. */
const SIGNS: (readonly [key: string, values: RegExp])[] = [
  ...HTTP_STATUS.map((key) => [key, /^5\d\d$/] as const),
  ...RPC_STATUS.map((key) => [key, /^(?!0$|OK$)./i] as const),
  ["error.type", /./],
  ["error", /^true$/i],
];

/** Return the reason for a failed span, or "" if its status says that it has failed. */
export function impliedReason({ status, attributes }: OtlpSpan): string {
  if (status?.code) return "";
  const [key] = SIGNS.find(([key, values]) => values.test(attributeText(attributes, key))) ?? [];
  return `the status is unset, but ${key ? `${key} is ${attributeText(attributes, key)}` : "the attributes report a failure"}`;
}

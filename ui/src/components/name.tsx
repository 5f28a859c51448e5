import { displayName } from "../format";

/** A name from the data. Its writing direction does not affect the surrounding text. */
export function Name({ value }: { value: string }) {
  const text = displayName(value);
  return <bdi title={text}>{text}</bdi>;
}

/** Names from the data, separated by commas. */
export function Names({ values }: { values: readonly string[] }) {
  return values.map((name, index) => (
    <>
      {index > 0 && ", "}
      <bdi>{displayName(name)}</bdi>
    </>
  ));
}

/** Let lines break between the parts of long names, such as `shop.Catalog/GetProduct`, but not in numbers. */
export function withLineBreaks(text: string) {
  return text.split(/(?<=\S[._/])(?=\p{L})/u).flatMap((part, index) => (index ? [<wbr key={index} />, part] : [part]));
}

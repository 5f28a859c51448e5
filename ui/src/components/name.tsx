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

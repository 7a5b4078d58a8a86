/** Duration options for a select element. */

/** Renders "Never", the default, first. Numeric object keys would otherwise always precede it. */
export function DurationOptions({
  options: { "": never, ...durations },
}: {
  options: Record<string, string>;
}) {
  return (
    <>
      <option value="">{never}</option>
      {Object.entries(durations).map(([days, name]) => (
        <option key={days} value={days}>
          {name}
        </option>
      ))}
    </>
  );
}

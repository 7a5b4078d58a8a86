/** Builds shell-quoted CLI commands that are equivalent to dashboard actions. */

/** Quotes a string as one shell word: `it's` becomes `'it'\''s'`. */
export function shellQuote(word: string): string {
  return /^[\w@%+:,./][\w@%+:,./=-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Value of a CLI option. An array repeats the option; undefined, null and false omit it. */
type OptionValue = string | number | boolean | readonly string[] | null | undefined;

/**
 * Builds a command: `wcdnCommand("purge", [id], { wait: true })` is `wcdn purge ID --wait`.
 */
export function wcdnCommand(
  command: string,
  args: readonly string[],
  options: Record<string, OptionValue> = {},
): string {
  const flags = Object.entries(options).flatMap(([name, value]) => {
    if (value === true) return [`--${name}`];
    if (value === false || value == null) return [];
    return [value].flat().map((item) => {
      const word = String(item);
      // A value that starts with "-" needs "=", or it would be parsed as an option.
      return `--${name}${word.startsWith("-") ? "=" : " "}${shellQuote(word)}`;
    });
  });
  const quotedArgs = args.map(shellQuote);
  const all = args.some((word) => word.startsWith("-"))
    ? [...flags, "--", ...quotedArgs]
    : [...quotedArgs, ...flags];
  return ["wcdn", command, ...all].join(" ");
}

/** Maximum number of IDs on a command line. Longer lists use `--from-file`. */
const MAX_INLINE_IDS = 3;

/** Builds a command that takes a list of IDs. */
export function wcdnCommandWithIds(
  command: string,
  ids: readonly string[],
  options: Record<string, OptionValue> = {},
): string {
  if (ids.length > MAX_INLINE_IDS)
    return wcdnCommand(command, [], { "from-file": "FILE", ...options });
  return wcdnCommand(command, ids.length > 0 ? ids : ["ID"], options);
}

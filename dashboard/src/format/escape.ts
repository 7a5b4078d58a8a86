/** Escapes user-supplied text, such as names, to prevent visual spoofing. */

/**
 * Invisible characters and bidirectional controls, which can make "cod.exe" look like "exe.doc".
 *
 * Joiners are kept in emoji and in scripts that need them.
 */
const INVISIBLE_CHARS = new RegExp(
  [
    String.raw`[\p{Cc}\p{Bidi_Control}\u00ad\u034f\u115f\u1160\u180e\u200b\u2028\u2029\u2060-\u2064\u3164\ufeff\uffa0]`,
    String.raw`(?<![^\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}\p{Script=Common}\p{Script=Inherited}]|[\p{Extended_Pictographic}\p{Emoji_Modifier}\ufe0f])[\u200c\u200d\ufe0e\ufe0f]`,
  ].join("|"),
  "gu",
);

/** Replaces invisible characters with their code points, such as `[U+202E]`. */
export function escapeInvisible(text: string): string {
  return text.replace(INVISIBLE_CHARS, (character) => {
    const codePoint = character.codePointAt(0) ?? 0;
    return `[U+${codePoint.toString(16).toUpperCase().padStart(4, "0")}]`;
  });
}

/** Maximum length of a name in running text, in characters. */
const MAX_NAME_LENGTH = 40;

/** Formats a name for running text: elides the middle of a long name, and isolates its text direction. */
export function formatInlineName(name: string): string {
  const characters = [...escapeInvisible(name)];
  const isShort = characters.length <= MAX_NAME_LENGTH;
  const truncated = isShort
    ? characters
    : [...characters.slice(0, 24), "…", ...characters.slice(-12)];
  const text = truncated.join("");
  // ASCII names need no isolation marks, which would be copied along with the name.
  return /^[\x20-\x7e…]*$/.test(text) ? text : `\u2068${text}\u2069`;
}

/** Localization helpers for the text of pages. */

import { groupDigits } from "./numbers";

type TranslationTable = Record<string, unknown>;

/**
 * Selects the text table for the browser's language. A table that lacks one of the English keys does not compile.
 *
 * A message with values is a function, so that each language controls its word order and plurals.
 */
export function selectTranslation<English extends TranslationTable>(
  tables: { en: English } & Record<string, NoInfer<English>>,
): English {
  const languages = navigator.languages.map((tag) => tag.split("-")[0] ?? "");
  return tables[languages.find((tag) => tag in tables) ?? "en"] ?? tables.en;
}

/** Selects the singular or plural form: `plural(13, "# node", "# nodes")` is "13 nodes". */
export function plural(count: number, singular: string, pluralForm: string): string {
  return (count === 1 ? singular : pluralForm).replace("#", () => groupDigits(count));
}

/** Turns a message of the API, which starts in lowercase and has no full stop, into a sentence. */
export function formatSentence(message: string): string {
  const fullStop = message.endsWith("?") ? "" : ".";
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}${fullStop}`;
}

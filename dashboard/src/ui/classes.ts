/** Merges Tailwind class names, so that later classes override earlier ones. */

import { type ClassValue, clsx } from "clsx";

const SIDES_BY_AXIS: Record<string, string> = { x: "rl", y: "tb", "": "trbl" };

/**
 * The properties that a class sets, by name pattern. The first match wins. `*` expands to the sides that the class
 * names, or to all sides.
 *
 * Any other class sets the text before its last "-": `min-w-0` sets "min-w".
 */
const CSS_PROPERTIES_BY_CLASS: readonly (readonly [name: RegExp, properties: string])[] = [
  [/^(?:block|contents|flex|grid|hidden|table|inline(?:-\w+)?)$/, "display"],
  [/^(?:absolute|fixed|relative|static|sticky)$/, "position"],
  [/^(?:collapse|(?:in)?visible)$/, "visibility"],
  [/^(?:no-underline|underline|line-through)$/, "line"],
  [/^sr-only$/, "sr position w h p* m* overflow* whitespace-"],
  [/^truncate$/, "truncate overflow* whitespace-"],
  [/^line-clamp-/, "clamp display overflow*"],
  [/^place-items-/, "items justify-items"],
  [/^object-(?:contain|cover|fill|none|scale-down)$/, "object-fit"],
  [/^size-/, "w h"],
  [/^-?p([xytrbl]?)-/, "p*"],
  [/^-?m([xytrbl]?)-/, "m*"],
  [/^-?inset(?:-([xy]))?-/, "at*"],
  [/^-?(t|r|b|l)(?:op|ight|ottom|eft)-/, "at*"],
  [/^-?translate(?:-([xy]))?-/, "move*"],
  [/^gap(?:-([xy]))?-/, "gap*"],
  [/^overflow(?:-([xy]))?-/, "overflow*"],
  [/^rounded(?:-([trbl]))?(?:-|$)/, "rounded*"],
  [/^flex-(?:col|row)/, "flex-direction"],
  [/^flex-(?:no)?wrap/, "flex-wrap"],
  [/^flex-/, "flex basis grow shrink"],
  [/^text-(?:left|center|right)$/, "text-align"],
  [/^text-(?:wrap|nowrap|balance|pretty)$/, "text-wrap"],
  [/^text-(?:2?xs|sm|md|lg|2?xl|\[[\d.]+\w+\])$/, "font-size leading"],
  [/^font-(?:sans|mono)$/, "font-family"],
  [/^border-(?:collapse|separate)$/, "border-collapse"],
  [/^border-(?:solid|dashed|dotted|none)$/, "border-style"],
  [/^border(?:-([xytrbl]))?(?:-\d+|-\[\d.*)?$/, "border*"],
  [/^-?outline-offset-/, "outline-offset"],
  [/^outline-none$/, "outline-style"],
  [/^outline-\d+$/, "outline-width"],
  [/^stroke-(?:\d|\[\d)/, "stroke-width"],
  [/^(?:bg|border|break(?:-inside)?|fill|outline|shadow|stroke|text|whitespace)-/, "$&"],
  [/^(?:divide-[xy]|\[[^:]+)/, "$&"],
];

/** Returns the properties that a class sets. Each variant prefix, such as `max-sm:hover:`, is a separate namespace. */
function cssPropertiesSetByClass(name: string): string[] {
  const [, variants = "", utility = ""] = /^((?:(?:\[[^\]]*\]|[^[:])*:)*)(.*?)!?$/.exec(name) ?? [];
  const importantSuffix = name.endsWith("!") ? "!" : "";
  for (const [pattern, properties] of CSS_PROPERTIES_BY_CLASS) {
    const found = pattern.exec(utility);
    if (!found) continue;
    const sides = SIDES_BY_AXIS[found[1] ?? ""] ?? found[1] ?? "";
    const all = properties.replace("$&", found[0]).split(" ");
    return all
      .flatMap((value) => (value.endsWith("*") ? [...sides].map((side) => value + side) : [value]))
      .map((value) => variants + value + importantSuffix);
  }
  return [variants + utility.replace(/(?<=.)-[^-[]*(?:\[.*)?$/, "") + importantSuffix];
}

const mergedClassCache = new Map<string, string>();

/** Joins class names, dropping any that later classes override completely. */
export function cn(...classes: ClassValue[]): string {
  const joined = clsx(classes);
  let merged = mergedClassCache.get(joined);
  if (merged === undefined) {
    const seenProperties = new Set<string>();
    const names = joined.split(" ").reverse();
    const surviving = names.filter((name) => {
      const properties = cssPropertiesSetByClass(name);
      const isOverridden = properties.every((value) => seenProperties.has(value));
      for (const value of properties) seenProperties.add(value);
      return !isOverridden;
    });
    merged = surviving.reverse().join(" ");
    mergedClassCache.set(joined, merged);
  }
  return merged;
}

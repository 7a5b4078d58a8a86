/**
 * A cache for jsdom's `getComputedStyle`, which role queries, user events and axe call for most elements.
 * jsdom matches its whole default stylesheet against the element, and discards the result on every DOM change.
 */

/** Tests load no CSS, so only these attributes can hide an element or change its layout. */
const STYLE_ATTRIBUTES = new Set(["style", "hidden", "open", "popover", "type", "controls"]);

const computeStyle = window.getComputedStyle;
const styles = new Map<string, CSSStyleDeclaration>();

/** Describes an element and its ancestors, from which it inherits `visibility` and `pointer-events`. */
function getStyleKey(element: Element): string {
  const attributes = element
    .getAttributeNames()
    .filter((name) => STYLE_ATTRIBUTES.has(name))
    .map((name) => `[${name}=${element.getAttribute(name)}]`);
  const parent = element.parentElement;
  return `${parent ? getStyleKey(parent) : ""}>${element.localName}${attributes.join("")}`;
}

export function getCachedComputedStyle(element: Element, pseudoElement?: string | null) {
  if (pseudoElement) return computeStyle(element, pseudoElement);
  const key = getStyleKey(element);
  const style = styles.get(key) ?? computeStyle(element);
  styles.set(key, style);
  return style;
}

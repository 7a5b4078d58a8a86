/** The light or dark theme. It follows the system until the user chooses one. */

export type Theme = "light" | "dark";

const STORAGE_KEY = "wcdn-theme";

/** Returns the user's chosen theme, or undefined to follow the system. */
export function chosenTheme(): Theme | undefined {
  const kept = localStorage.getItem(STORAGE_KEY);
  return kept === "light" || kept === "dark" ? kept : undefined;
}

export function chooseTheme(theme: Theme | undefined): void {
  if (theme) localStorage.setItem(STORAGE_KEY, theme);
  else localStorage.removeItem(STORAGE_KEY);
  applyTheme();
  // Charts draw on a canvas, which CSS does not restyle, so they must read their colours again.
  dispatchEvent(new Event("themechange"));
}

export function applyTheme(): void {
  const chosen = chosenTheme();
  const { classList } = document.documentElement;
  classList.toggle("light", chosen === "light");
  classList.toggle("dark", chosen === "dark");
}

export function toggleTheme(): void {
  const isDark = matchMedia("(prefers-color-scheme: dark)").matches;
  const shown = chosenTheme() ?? (isDark ? "dark" : "light");
  chooseTheme(shown === "dark" ? "light" : "dark");
}

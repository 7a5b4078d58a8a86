/** The light or dark theme. It follows the system until the user chooses one. */

export type Theme = "light" | "dark";

const STORAGE_KEY = "wcdn-theme";

/** Returns the user's chosen theme, or undefined to follow the system. */
export function getThemePreference(): Theme | undefined {
  const stored = localStorage.getItem(STORAGE_KEY);
  return stored === "light" || stored === "dark" ? stored : undefined;
}

export function setThemePreference(theme: Theme | undefined): void {
  if (theme) localStorage.setItem(STORAGE_KEY, theme);
  else localStorage.removeItem(STORAGE_KEY);
  applyTheme();
  // Charts draw on a canvas, which CSS does not restyle, so they must read their colours again.
  dispatchEvent(new Event("themechange"));
}

export function applyTheme(): void {
  const selected = getThemePreference();
  const { classList } = document.documentElement;
  classList.toggle("light", selected === "light");
  classList.toggle("dark", selected === "dark");
}

export function toggleTheme(): void {
  const isDark = matchMedia("(prefers-color-scheme: dark)").matches;
  const visible = getThemePreference() ?? (isDark ? "dark" : "light");
  setThemePreference(visible === "dark" ? "light" : "dark");
}

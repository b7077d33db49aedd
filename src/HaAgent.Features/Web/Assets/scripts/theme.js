// The color theme. "auto" follows the operating system.

const STORAGE_KEY = "haagent-theme";

export const THEMES = ["auto", "light", "dark"];

export function loadTheme() {
  try {
    const saved = localStorage.getItem(STORAGE_KEY);
    return THEMES.includes(saved) ? saved : "auto";
  } catch {
    return "auto"; // The browser forbids storage.
  }
}

export function saveTheme(theme) {
  try {
    localStorage.setItem(STORAGE_KEY, theme);
  } catch {
    // The browser forbids storage, so the choice lasts only until the page is reloaded.
  }
}

export function applyTheme(theme) {
  document.documentElement.dataset.theme = theme;
}

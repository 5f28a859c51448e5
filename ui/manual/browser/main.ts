/** The script of each page of the manual. It runs before the first paint, to apply the theme of the web UI. */
import { browserStorage } from "../../src/state/storage";
import { connectSearchPanel } from "./search-panel";
import "./style.css";

const theme = browserStorage.getItem("theme") ?? "system";
document.documentElement.dataset["theme"] = theme;

/** Make screenshots follow a selected theme. By themselves, they follow that of the system. */
function selectScreenshots(): void {
  if (theme === "system") return;
  for (const source of document.querySelectorAll<HTMLSourceElement>("source[media*=dark]")) {
    source.media = theme === "dark" ? "all" : "not all";
  }
}

function revealCurrentPage(): void {
  const navigation = document.querySelector("nav.pages")!;
  const link = navigation.querySelector<HTMLElement>("[aria-current]");
  if (link) navigation.scrollTop = link.offsetTop - navigation.clientHeight / 2;
}

document.addEventListener("DOMContentLoaded", () => {
  selectScreenshots();
  revealCurrentPage();
  connectSearchPanel();
});

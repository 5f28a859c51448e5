/**
 * Builds the Markdown files of the repository into a site, which the query service serves at /manual.
 *
 * The site has the same directories as the repository, and only relative links. It therefore works below any path
 * prefix, and also without a server. With MANUAL_LINKS=check, a broken link fails the build.
 */
import { build } from "vite";

import { findBrokenLinks } from "./broken-links.js";
import { navigation, readPages, searchDocuments } from "./contents.js";
import { markdown } from "./markdown.js";
import { INDEX, OUTPUT, htmlPath, rootUrl } from "./paths.js";

export const config = {
  dir: { input: "manual", includes: "layouts", output: OUTPUT },
  markdownTemplateEngine: false, // the pages show templates of notifications, which must stay text
};

export default function configure(eleventy) {
  const pages = readPages();
  const groups = navigation(pages);

  eleventy.setLibrary("md", markdown);
  eleventy.amendLibrary("md", (library) => library.enable("code")); // Eleventy turns indented code off
  eleventy.addNunjucksGlobal("groups", groups);
  eleventy.addNunjucksGlobal("indexUrl", htmlPath(INDEX));
  for (const { path, text, title, sections } of pages) {
    eleventy.addTemplate(path, text, {
      layout: "page.njk",
      permalink: htmlPath(path),
      root: rootUrl(path),
      path,
      title,
      outline: sections.filter(({ tag }) => tag === "h2"),
    });
  }
  // A script, because a page that is opened from a file cannot fetch JSON.
  eleventy.addTemplate("search-documents.11ty.js", {
    data: { permalink: "search-documents.js" },
    render: () => `window.searchDocuments = ${JSON.stringify(searchDocuments(pages))};`,
  });
  eleventy.addPassthroughCopy({ "../docs": "docs" }, { filter: "**/*.{json,png,svg}" });
  eleventy.addPassthroughCopy({ "public/icon.svg": "icon.svg" });

  eleventy.on("eleventy.before", bundleBrowserFiles);
  // An installation does not check, because it may lack source files that the pages name.
  if (process.env.MANUAL_LINKS === "check") eleventy.on("eleventy.after", checkLinks);
}

/** Empty the output directory, and write the script, the style sheet and the font into it. */
function bundleBrowserFiles() {
  return build({
    configFile: false,
    publicDir: false,
    logLevel: "warn",
    base: "./",
    build: {
      outDir: OUTPUT,
      emptyOutDir: true,
      target: "es2023",
      cssCodeSplit: false,
      rolldownOptions: {
        input: "manual/browser/main.ts",
        output: { format: "iife", entryFileNames: "[name].js", assetFileNames: "[name][extname]" },
      },
    },
  });
}

function checkLinks({ results }) {
  for (const link of findBrokenLinks(results)) {
    console.error(`Broken link in ${link}`);
    process.exitCode = 1;
  }
}

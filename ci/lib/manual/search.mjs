// node search.mjs BOOK QUESTION...: prints the hits of each question as JSON.
// It runs the book's own search library on the book's index and settings, with the call that the search bar makes.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createContext, runInContext } from "node:vm";

const [book, ...questions] = process.argv.slice(2);
const page = createContext({ window: { search: {} } });

/** @param {string} prefix mdBook ends the name of each script with a hash. */
function load(prefix) {
  const name = readdirSync(book).find((file) => file.startsWith(prefix) && file.endsWith(".js"));
  if (!name) throw new Error(`${book} has no script ${prefix}`);
  runInContext(readFileSync(join(book, name), "utf8"), page);
}

load("elasticlunr");
load("searchindex");
const settings = page.window.search;
const index = page.elasticlunr.Index.load(settings.index);

/**
 * @param {string} question
 * @returns {{url: string, text: string}[]}
 */
function hits(question) {
  /** @type {{ref: string, doc: {title: string, body: string}}[]} */
  const shown = index.search(question, settings.search_options).slice(0, settings.results_options.limit_results);
  return shown.map(({ ref, doc }) => ({ url: settings.doc_urls[ref], text: `${doc.title}\n${doc.body}` }));
}

console.log(JSON.stringify(questions.map(hits)));

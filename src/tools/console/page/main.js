// Gets a session, and shows the page that the URL's fragment names.

import { ActivityPage } from "./activity.js";
import { call, endSession, events, hasToken, logIn, session } from "./api.js";
import { AuditPage } from "./audit.js";
import { badge, button, byId, fill, form, h, icon, input, load, problem } from "./dom.js";
import { KeysPage } from "./keys.js";
import { OverviewPage } from "./overview.js";
import { PromptPage } from "./prompt.js";
import { PubSubPage } from "./pubsub.js";
import { Refresh } from "./refresh.js";
import { SearchPage } from "./search.js";
import { UsersPage } from "./users.js";

/** @import {Page} from "./dom.js" */

const PAGES = { overview: OverviewPage, keys: KeysPage, search: SearchPage, prompt: PromptPage, pubsub: PubSubPage, activity: ActivityPage, users: UsersPage, audit: AuditPage };
const NAMES = /** @type {(keyof typeof PAGES)[]} */ (Object.keys(PAGES));
const INPUT_REPORT_MS = 60000;
/** A page keeps its state while another is shown. @type {Map<string, Page>} */
const opened = new Map();
const refresh = new Refresh();

/** @param {string} name */
const titleOf = (name) => (name === "pubsub" ? "Pub/Sub" : name[0].toUpperCase() + name.slice(1));

async function start() {
  const token = location.hash.match(/^#([0-9a-f]{64})$/)?.[1];
  if (token) history.replaceState(null, "", "#/overview");
  const refusal = token && (await logIn({ token }).catch(problem));
  if (!hasToken()) return showEntrance(refusal || null);
  if (token || !session.user) await showSession();
  showPage();
}

/** @param {Node | null} refusal */
async function showEntrance(refusal) {
  const advice = h("p", {}, "Each link of the console works once. For another, press Enter where it runs, or type ", h("code", {}, "console"), " in the playground.");
  const content = (await call("mode")).login ? [h("h1", {}, "Log in"), loginForm()] : [h("h1", {}, "Open a new link"), refusal, advice];
  fill(byId("main"), h("section", "card entrance stack", content)).querySelector("input")?.focus();
}

function loginForm() {
  const user = input("User", { placeholder: "default", autocomplete: "username" });
  const password = input("Password", { placeholder: "", type: "password", autocomplete: "current-password" });
  const outcome = h("div");
  const submit = () => load(outcome, () => logIn({ user: user.value, password: password.value }).then(start).then(() => null));
  const fields = [h("label", "field", "User", user), h("label", "field", "Password", password)];
  return form("stack", submit, h("p", "note", "With a user of the server. Its rights apply here."), fields, outcome, h("button", "primary", "Log in"));
}

async function showSession() {
  Object.assign(session, await call("session"));
  opened.clear();
  const mode = session.writes ? badge("can write", "warn") : badge("read-only", "good");
  const logOut = button("Log out", () => call("logout").finally(endSession), "quiet");
  fill(byId("session"), h("span", "who data", `${session.user} @ ${session.address}`), refresh.element, mode, logOut);
  fill(byId("pages"), NAMES.map((name) => h("a", { href: `#/${name}` }, icon(name), titleOf(name))));
}

function showPage() {
  const [path, query] = location.hash.split("?");
  const name = NAMES.find((it) => path === `#/${it}`) ?? "overview";
  const page = opened.get(name) ?? new PAGES[name]();
  opened.set(name, page);
  for (const link of byId("pages").querySelectorAll("a")) link.ariaCurrent = link.hash === `#/${name}` ? "page" : null;
  document.title = `${titleOf(name)} · ${session.address}`;
  if (!page.element.isConnected) fill(byId("main"), page.element);
  page.show(new URLSearchParams(query));
  refresh.follow(page);
}

/** Typing or scrolling makes no call, and must keep the session open all the same. */
function reportInput() {
  let reportedAt = Date.now();
  const report = () => {
    if (!hasToken() || Date.now() - reportedAt < INPUT_REPORT_MS) return;
    reportedAt = Date.now();
    call("session").catch(() => {});
  };
  for (const name of ["keydown", "pointerdown", "wheel"]) addEventListener(name, report, { passive: true });
}

function offerThemes() {
  const { dataset } = document.documentElement;
  dataset.theme = sessionStorage.getItem("theme") ?? "";
  byId("theme").onclick = () => {
    const isDark = dataset.theme ? dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    dataset.theme = isDark ? "light" : "dark";
    sessionStorage.setItem("theme", dataset.theme);
  };
}

const startOrExplain = () => start().catch((error) => fill(byId("main"), problem(error)));
// A reload drops all data that the session has shown.
events.addEventListener("ended", () => location.reload(), { once: true });
addEventListener("hashchange", startOrExplain);
offerThemes();
reportInput();
startOrExplain();

// Pub/Sub. The console holds the subscription, and this page fetches what has arrived.

import { call, fromWire, session } from "./api.js";
import { exactName, patternOf, utf8 } from "./bytes.js";
import { ask } from "./dialog.js";
import { badge, bar, button, data, empty, fill, h, input, isInUse, notify, options, problem, ROWS_MAX } from "./dom.js";
import { cell } from "./reply.js";
import { counted, time } from "./units.js";

/** @import {Child} from "./dom.js" */
/** @typedef {{unixMs: number, channel: string, message: unknown}} Message */
/** @typedef {{messages: Message[], dropped: number, gap: string | null, waitsFor: string | null}} News */

const POLL_MS = 500;

export class PubSubPage {
  /** @type {string | null} */
  id = null;
  received = 0;
  isPaused = false;
  isPolling = false;
  name = input("Channel or pattern", { class: "grow", placeholder: "A channel, or a pattern: orders.*" });
  kind = h("select", { "aria-label": "Kind" }, options([["", "Channels"], ["shard", "Shard channel"]]));
  subscribing = button("Subscribe", () => this.subscribe(), "primary");
  status = h("div", "stack");
  list = h("ol", { class: "messages", role: "log", "aria-live": "off" });
  element = h("section", "card stack pubsub", this.controls(), this.status, this.list, empty("Messages that are published after you subscribe are listed here, the newest first."));

  constructor() {
    document.addEventListener("visibilitychange", () => this.poll());
  }

  controls() {
    const publish = session.writes && button("Publish", () => this.askToPublish());
    this.name.onkeydown = (event) => event.key === "Enter" && !event.isComposing ? this.subscribing.click() : undefined;
    return bar(this.name, this.kind, this.subscribing, publish);
  }

  show() {
    this.name.focus();
  }

  async subscribe() {
    const [text, exact] = [this.name.value || "*", exactName(this.name.value)];
    const topic = this.kind.value ? { mode: "shard", name: exact ?? utf8(text) } : exact === null ? { mode: "pattern", name: patternOf(text) } : { mode: "channel", name: exact };
    await this.unsubscribe();
    try {
      const { id } = await call("subscribe", { ...topic, name: btoa(topic.name) });
      Object.assign(this, { id, received: 0, isPaused: false });
      fill(this.status, this.subscriptionView(topic.name));
      this.poll();
    } catch (error) {
      fill(this.status, problem(error));
    }
  }

  async unsubscribe() {
    const id = this.id;
    this.id = null;
    fill(this.status);
    if (id) await call("unsubscribe", { id });
  }

  /** @param {string} name */
  subscriptionView(name) {
    const pause = button("Pause", () => {
      this.isPaused = !this.isPaused;
      fill(pause, this.isPaused ? "Resume" : "Pause");
      this.poll();
    });
    const buttons = [pause, button("Clear", () => fill(this.list)), button("Unsubscribe", () => this.unsubscribe())];
    return [bar(badge("subscribed", "good"), data(name), h("span", "note grow total", counted(0, "message")), buttons), h("div", "waiting")];
  }

  /** It goes on while another page of the console is shown. */
  async poll() {
    if (this.isPolling) return;
    this.isPolling = true;
    while (this.id && !this.isPaused && !document.hidden) {
      if (!isInUse(this.list)) await this.fetchNews(this.id);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    this.isPolling = false;
  }

  /** If the console's answer is lost, so are the messages in it. @param {string} id */
  async fetchNews(id) {
    const news = await call("messages", { id }).catch((error) => (error.kind === "silent" ? { messages: [], dropped: 0, gap: error.message, waitsFor: error.message } : error));
    if (this.id !== id) return;
    if (!(news instanceof Error)) return this.add(news);
    this.id = null;
    fill(this.status, problem(news));
  }

  /** @param {News} news */
  add({ messages, dropped, gap, waitsFor }) {
    const skipped = dropped + Math.max(0, messages.length - (ROWS_MAX - 2));
    const gapText = gap && `Messages may be missing here or just below. ${gap}`;
    this.received += dropped + messages.length;
    if (skipped > 0) this.list.prepend(noteRow(`${counted(skipped, "message")} not shown, since more came than the page keeps.`));
    for (const it of messages.slice(2 - ROWS_MAX)) this.list.prepend(messageRow(it));
    if (gapText && this.list.firstChild?.textContent !== gapText) this.list.prepend(noteRow(gapText));
    while (this.list.children.length > ROWS_MAX) this.list.lastChild?.remove();
    this.set(".total", counted(this.received, "message"));
    this.set(".waiting", waitsFor && problem(`The console tries to subscribe again. ${waitsFor}`, "warn"));
  }

  /** @param {string} selector @param {Child} content */
  set(selector, content) {
    for (const it of this.status.querySelectorAll(selector)) fill(it, content);
  }

  askToPublish() {
    const [mode, fields] = [this.kind.value || "channel", [{ name: "Channel", value: exactName(this.name.value) ?? "" }, { name: "Message", isLong: true }]];
    return ask({ title: mode === "shard" ? "Publish to a shard channel" : "Publish", fields, verb: "Publish" }, async ([channel, message]) => {
      const { reply } = await call("publish", { mode, channel: btoa(channel), message: btoa(message) });
      notify(`Published. The node that took it has ${counted(fromWire(reply), "receiver")}.`);
    });
  }
}

/** @param {string} text */
const noteRow = (text) => h("li", "gap", problem(text, "warn"));

/** @param {Message} message */
const messageRow = ({ unixMs, channel, message }) => h("li", {}, h("time", "note", time(unixMs).slice(-8)), h("span", "channel", data(atob(channel))), h("span", {}, cell(fromWire(message))));

// Automatic refresh of the page that is shown. A hidden tab polls nothing.

import { h, options } from "./dom.js";

/** @import {Page} from "./dom.js" */

const SECONDS = [2, 5, 30];

export class Refresh {
  /** @type {Page | null} */
  page = null;
  timer = 0;
  isRunning = false;
  element = h("select", { "aria-label": "Automatic refresh" }, options([["", "No refresh"], ...SECONDS.map((it) => [String(it), `Every ${it} s`])]));

  constructor() {
    this.element.value = sessionStorage.getItem("refresh") ?? "";
    this.element.onchange = () => {
      sessionStorage.setItem("refresh", this.element.value);
      this.schedule();
    };
  }

  /** @param {Page} page */
  follow(page) {
    this.page = page;
    this.element.hidden = !page.refresh;
    this.schedule();
  }

  /** The pause begins when a refresh has ended, so a slow server is not asked twice at a time. */
  schedule() {
    clearTimeout(this.timer);
    if (this.element.value && this.page?.refresh && !this.isRunning) this.timer = setTimeout(() => this.run(), 1000 * Number(this.element.value));
  }

  async run() {
    this.isRunning = true;
    try {
      if (!document.hidden) await this.page?.refresh?.();
    } finally {
      this.isRunning = false;
      this.schedule();
    }
  }
}

"""A tab of Chromium, with what a user does in the console."""

import os
from pathlib import Path

from playwright.sync_api import expect

WIDE, NARROW = 1400, 400


class Tab:
    """`errors` collects uncaught exceptions, errors of the browser's log, and requests to other origins."""

    def __init__(self, context):
        self.page, self.errors, self.origins = context.new_page(), [], ("data:",)
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("console", lambda entry: entry.type == "error" and self.errors.append(entry.text))
        self.page.on("request", lambda request: request.url.startswith(self.origins) or self.errors.append(f"a request to {request.url}"))
        self.dialog, self.value = self.page.locator("dialog[open]"), self.page.locator(".value")

    def open(self, url):
        self.origins += ("/".join(url.split("/")[:3]) + "/",)
        self.page.goto(url)
        return self

    def excuse(self, text):
        """Drops the errors that a test has asked for."""
        self.errors[:] = [it for it in self.errors if text not in it]

    def shows(self, selector, *texts):
        for text in texts:
            expect(self.page.locator(selector, has_text=text).first).to_be_attached()

    def wait_until_loaded(self):
        expect(self.page.locator("[aria-busy]")).to_have_count(0)

    def go(self, name):
        link = self.page.get_by_role("link", name=name, exact=True)
        link.click()
        expect(link).to_have_attribute("aria-current", "page")

    def click(self, name):
        self.page.get_by_role("button", name=name, exact=isinstance(name, str)).first.click()

    def enter(self, label, text):
        field = self.page.get_by_label(label, exact=True)
        field.fill(text)
        field.press("Enter")

    def find(self, text):
        """Searches for a key, and opens the only one that is found."""
        self.enter("Filter keys", text)
        self.page.locator("button.key").click()
        self.shows(".value h1", text)
        self.wait_until_loaded()

    def submit(self, *texts):
        """Fills the dialog's fields. None keeps a field, and a function changes its text."""
        for at, text in enumerate(texts):
            area = self.dialog.locator("textarea").nth(at)
            if text is not None:
                area.fill(text(area.input_value()) if callable(text) else text)
        self.dialog.locator("button.primary").click()

    def change(self, button, *texts):
        self.click(button)
        self.submit(*texts)
        expect(self.dialog).to_have_text([])
        self.wait_until_loaded()

    def log_in(self, user, password):
        self.page.get_by_label("User", exact=True).fill(user)
        self.enter("Password", password)

    def run(self, line, *expected):
        self.enter("Command", line)
        self.shows(".entry:last-child > div", *expected)

    def save_picture(self, name):
        if folder := os.environ["SEAWALL_PICTURES"]:
            self.page.screenshot(path=Path(folder, f"{name.replace(' ', '-')}.png"), full_page=True)

    def check_layout(self, name):
        """The page fits both widths, and shows no value that is missing."""
        for width in (NARROW, WIDE):
            self.page.set_viewport_size({"width": width, "height": 860})
            assert self.page.evaluate("document.documentElement.scrollWidth") == width, name
            for scheme in ("dark", "light"):
                self.page.emulate_media(color_scheme=scheme)
                self.save_picture(f"{name}-{width}-{scheme}")
        assert self.page.evaluate(r"document.body.innerText.match(/\b(undefined|NaN)\b|\[object/g)") is None, name

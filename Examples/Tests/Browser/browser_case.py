"""What all tests in a browser share."""

import atexit
import functools
import itertools
import os
import re
import unittest

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect, sync_playwright

from service import ADMIN, Service

OUTPUT = os.environ["BROWSER_OUTPUT"]
LIMIT = 15_000
PHONE = {"viewport": {"width": 360, "height": 740}, "has_touch": True}
expect.set_options(timeout=LIMIT)


@functools.cache
def browser():
    """One for all tests, which have contexts of their own in it."""
    playwright = sync_playwright().start()
    atexit.register(playwright.stop)
    chromium = playwright.chromium.launch(executable_path=os.environ["CHROMIUM"], args=["--no-sandbox", "--disable-dev-shm-usage"])
    atexit.register(chromium.close)
    return chromium


class BrowserCase(unittest.TestCase):
    arguments = ()
    # The text of a CSV file; `None` for the demonstration.
    stock = None

    def setUp(self):
        self.service = Service(*self.arguments, stock=self.stock)
        self.addCleanup(self.service.close)
        self.contexts = []
        self.problems = []

    def tearDown(self):
        for number, context in enumerate(self.contexts):
            for page in context.pages:
                self.shot(page, f"end-{number}", full_page=False)
            context.close()
        self.assertEqual(self.problems, [])

    def open(self, path="/", **options):
        """A page of somebody who was never here before. Neither scripts nor requests may go wrong unseen."""
        options = {"locale": "en-US", "viewport": {"width": 1180, "height": 900}, **options}
        context = browser().new_context(**options)
        context.set_default_timeout(LIMIT)
        self.contexts.append(context)
        page = context.new_page()
        page.on("pageerror", lambda error: self.problems.append(str(error)))
        page.on("request", lambda request: self.check_address(request.url))
        page.goto(self.service.url + path)
        if path == "/":
            self.expect_live(page)
        return page

    def open_beside(self, page):
        """Another page of the same person."""
        other = page.context.new_page()
        other.on("pageerror", lambda error: self.problems.append(str(error)))
        other.goto(self.service.url)
        self.expect_live(other)
        return other

    def forbid_storage(self, page):
        """As browsers do that keep nothing of sites: from the next page on."""
        page.context.add_init_script("""for (const name of ['localStorage', 'sessionStorage'])
            Object.defineProperty(window, name, { get() { throw new DOMException('forbidden', 'SecurityError'); } });""")

    def intercept(self, page, url, handle, times=1):
        """Handles the next such requests. The route stays, so that interception is not turned off under those that follow at once."""
        seen = itertools.count()
        page.route(url, lambda route: handle(route) if next(seen) < times else route.fallback())

    def send_together(self, pages, url):
        """Holds back the next such request of each page until all have made theirs."""
        asked = []

        def hold(route):
            asked.append(route)
            if len(asked) == len(pages):
                for held in asked:
                    held.continue_()

        for page in pages:
            self.intercept(page, url, hold)

    def expect_live(self, page):
        expect(page.locator("#live")).to_have_class(re.compile("on"))
        # Every card has its stock, so that nothing moves any more.
        expect(page.locator(".item > [hidden]")).to_have_count(0)

    def check_address(self, url):
        if not url.startswith((self.service.url, "data:")):
            self.problems.append(f"a request to somebody else: {url}")

    def shot(self, page, name, full_page=True):
        test = self.id().rsplit(".", 1)[1].removeprefix("test_")
        page.screenshot(path=f"{OUTPUT}/{test}-{name}.png", full_page=full_page)

    def seat(self, page, label):
        return page.locator(f'.map [data-seat="{label}"]')

    def card(self, page, item):
        return page.locator(f'[data-item="{item}"]')

    def add_button(self, page, item):
        return self.card(page, item).locator(".primary")

    def take(self, page, *labels):
        for label in labels:
            self.seat(page, label).click()
            self.expect_seat(page, label, "yours")

    def expect_cart(self, page, *entries):
        expect(page.locator("#cart .entry strong")).to_have_text(list(entries))

    def reservations(self, state):
        """Everybody's, as the service has them."""
        return self.service.ask("GET", f"/v1/admin/reservations?state={state}", ADMIN)[1]["reservations"]

    def expect_seat(self, page, label, state):
        expect(self.seat(page, label)).to_have_class(re.compile(rf"\b{state}\b"))

    def check_accessibility(self, page, name):
        # Halfway between two colours, a seat lacks contrast.
        page.emulate_media(reduced_motion="reduce")
        found = Axe().run(page, options={"runOnly": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]})
        serious = [
            f'{violation["id"]}: {violation["help"]}: {violation["nodes"][0]["html"][:200]}'
            for violation in found.response["violations"] if violation["impact"] in ("serious", "critical")
        ]
        self.assertEqual(serious, [], name)

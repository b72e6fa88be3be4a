"""The base class for tests of the operator's page."""

from playwright.sync_api import expect

from browser_case import BrowserCase
from service import ADMIN


class OperatorCase(BrowserCase):
    arguments = ("--strategy", "atomic", "--rate", "100000", "--hold", "900s")

    def open_desk(self, **options):
        page = self.open(f"/operator#{ADMIN}", **options)
        expect(page.locator("#search-status")).not_to_be_empty()
        return page

    def hold(self, user, *lines, **options):
        return self.service.for_user(user, body={"lines": lines, **options})

    def act(self, reservation, step, *lines, key=None):
        """Performs `step` on the reservation as the backend, and returns the resulting reservation."""
        body = {"lines": lines} if lines else None
        return self.service.for_user(reservation["holder"], f"/{reservation['id']}/{step}", body, key=key)

    def sell(self, reference, *lines):
        return self.act(self.hold("buyer", *lines), "confirm", key=reference)

    def orders(self, page):
        return page.locator("#found > li")

    def search(self, page, state="", **fields):
        """Fills in the whole form, and sends it."""
        for name in ("number", "holder", "reference", "item"):
            page.locator(f"#search [name={name}]").fill("")
        page.locator("#search-state").select_option(state)
        for name, text in fields.items():
            page.locator(f"#search [name={name}]").fill(text)
        page.locator("#search [type=submit]").click()

    def give_reason(self, page, reason):
        page.locator("#reason").fill(reason)
        page.locator("#dialog-do").click()

    def expect_counts(self, row, sold, held, available):
        expect(row.locator(".number")).to_have_text([str(sold), str(held), str(available)])

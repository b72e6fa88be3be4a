"""What a person sees who waits for somebody else's hold to end."""

import re

from playwright.sync_api import expect

from browser_case import BrowserCase


class WaitingForARelease(BrowserCase):
    def notice(self, page, quantity):
        return page.locator(".notice.calm", has_text=f"Waiting for Signed poster × {quantity}:")

    def quantity(self, request):
        """How many posters this asks for; `None` when it is about something else."""
        return request.post_data_json["lines"][0]["quantity"] if request.method == "POST" else None

    def test_each_wish_has_its_own_wait(self):
        for _ in range(2):
            self.service.buy_elsewhere(item="poster", quantity=12)
        page = self.open()
        page.clock.install()
        page.reload()
        self.expect_live(page)
        for quantity in (1, 2, 3, 4):
            if quantity > 1:
                self.card(page, "poster").get_by_role("button", name="More").click()
            self.add_button(page, "poster").click()
            page.get_by_role("button", name=re.compile("^Wait for it")).click()
            expect(self.notice(page, quantity)).to_be_visible()
        self.notice(page, 1).get_by_role("button", name="Stop waiting").click()
        self.notice(page, 2).get_by_role("button", name="Close").click()
        expect(page.locator(".notice.calm")).to_have_count(2)
        asked = []
        page.on("request", lambda request: request.method == "POST" and asked.append(self.quantity(request)))
        with page.expect_request(lambda request: self.quantity(request) == 3):
            with page.expect_request(lambda request: self.quantity(request) == 4):
                # A little longer than a hold.
                page.clock.fast_forward(200_000)
        self.assertEqual(set(asked), {3, 4})
        expect(page.locator(".notice.calm")).to_have_count(0)

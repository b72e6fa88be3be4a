"""A hall that is much larger than the demonstration's."""

import json

from playwright.sync_api import expect

from browser_case import BrowserCase
from service import ADMIN


class LargeHall(BrowserCase):
    def test_fifty_thousand_seats(self):
        page = self.open()
        seats = [
            {"seat": f"R{row:03}-{number}", "capacity": 1, "held": 0, "sold": 0}
            for row in range(250) for number in range(1, 201)
        ]
        state = {"item": "concert", "version": 1, "capacity": len(seats), "held": 0, "sold": 0, "buckets": seats}
        page.route("**/events", lambda route: route.fulfill(
            content_type="text/event-stream", body=f"retry: 600000\nevent: state\ndata: {json.dumps(state)}\n\n"))
        page.reload()
        expect(page.locator("#seats-left")).to_contain_text("50000", timeout=60_000)
        self.seat(page, "R249-1").focus()
        page.keyboard.press("End")
        expect(self.seat(page, "R249-200")).to_be_focused()
        # A picture of it would take longer than the test.
        page.close()

    def test_new_seat_appears(self):
        page = self.open()
        self.seat(page, "B2").focus()
        page.keyboard.press("ArrowRight")
        self.service.ask(
            "POST", "/v1/admin/items/concert/stock", ADMIN, {"delta": 1, "reason": "more", "seat": "J1"}, key="J1")
        self.expect_seat(page, "J1", "free")
        self.expect_seat(page, "A1", "free")
        expect(self.seat(page, "B3")).to_be_focused()

    def test_page_says_that_it_forgets_reservations(self):
        page = self.open()
        expect(page.locator("#holds-more")).to_be_hidden()
        page.evaluate("localStorage.reservations = JSON.stringify(Array.from({length: 30}, () => crypto.randomUUID()))")
        self.seat(page, "A1").click()
        expect(page.locator("#holds-more")).to_contain_text("latest 30")

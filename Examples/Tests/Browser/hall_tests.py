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
        state = {"item": "concert", "capacity": len(seats), "available": len(seats), "held": 0, "sold": 0, "buckets": seats}
        page.route("**/stock/events*", lambda route: route.fulfill(
            content_type="text/event-stream", body=f"retry: 600000\nevent: state\ndata: {json.dumps(state)}\n\n"))
        page.reload()
        expect(self.card(page, "concert").locator(".left")).to_contain_text("50000", timeout=60_000)
        expect(page.locator(".map .seat")).to_have_count(600)
        page.get_by_role("searchbox", name="Find a seat or row").fill("r249 1")
        page.keyboard.press("Enter")
        page.keyboard.press("End")
        expect(self.seat(page, "R249-200")).to_be_focused()
        # This moves into the previous part of the map.
        page.keyboard.press("ArrowUp")
        expect(self.seat(page, "R248-200")).to_be_focused()
        page.get_by_role("button", name="R003-1 – R005-200 600 free").click()
        self.expect_seat(page, "R004-7", "free")

    def test_new_seat_appears(self):
        page = self.open()
        self.seat(page, "B2").focus()
        page.keyboard.press("ArrowRight")
        self.service.ask(
            "POST", "/v1/admin/items/concert/stock", ADMIN, {"delta": 1, "reason": "more", "seat": "J1"}, key="J1")
        self.expect_seat(page, "J1", "free")
        self.expect_seat(page, "A1", "free")
        expect(self.seat(page, "B3")).to_be_focused()

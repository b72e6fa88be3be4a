"""What a person sees who has the page open more than once. All are seen at the same time, as windows side by side are."""

from playwright.sync_api import expect

from browser_case import BrowserCase


class SeveralTabs(BrowserCase):
    def test_release_is_seen_in_another_tab(self):
        page = self.open()
        other = self.open_beside(page)
        self.seat(page, "D1").click()
        self.expect_seat(other, "D1", "yours")
        page.get_by_role("button", name="Remove: Seat D1").click()
        for tab in (page, other):
            expect(tab.locator(".hold")).to_have_count(0)
            self.expect_seat(tab, "D1", "free")

    def test_booking_is_seen_in_another_tab(self):
        page = self.open()
        other = self.open_beside(page)
        self.seat(page, "D2").click()
        self.expect_seat(other, "D2", "yours")
        page.get_by_role("button", name="Confirm").click()
        for tab in (page, other):
            expect(tab.locator(".order.booked")).to_contain_text("Seat D2")

    def test_tabs_fill_one_cart(self):
        page = self.open()
        other = self.open_beside(page)
        self.take(page, "D4")
        self.expect_seat(other, "D4", "yours")
        # Both change the same reservation, and one comes too late.
        self.send_together([page, other], "**/change")
        self.seat(page, "D5").click()
        self.seat(other, "D6").click()
        for tab in (page, other):
            self.expect_cart(tab, "Seat D4", "Seat D5", "Seat D6")
            expect(tab.locator(".notice")).to_have_count(0)
        self.assertEqual(len(self.reservations("held")), 1)

        # What the other tab adds while a confirmation is on its way is not bought unseen.
        late = []
        page.route("**/confirm", lambda route: late.append(route))
        with page.expect_request("**/confirm"):
            page.get_by_role("button", name="Confirm").click()
        self.take(other, "D7")
        late[0].continue_()
        expect(page.locator(".notice")).to_contain_text("changed elsewhere")
        self.assertEqual(self.reservations("confirmed"), [])

    def test_open_tabs_leave_connections_to_act(self):
        page = self.open()
        tabs = [page, *(self.open_beside(page) for _ in range(2))]
        self.seat(tabs[-1], "D3").click()
        for tab in tabs:
            self.expect_seat(tab, "D3", "yours")

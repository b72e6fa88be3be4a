"""What a person sees whose connection is slow or dead."""

from playwright.sync_api import expect

from browser_case import BrowserCase


class BadNetwork(BrowserCase):
    def test_late_answer_does_not_undo_a_booking(self):
        page = self.open()
        self.seat(page, "C6").click()
        self.expect_seat(page, "C6", "yours")
        late = []
        held = self.reservations("held")
        page.route("**/v1/reservations?*", lambda route: late.append(route))
        with page.expect_request("**/v1/reservations?*"):
            page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked")).to_contain_text("Seat C6")
        # A second reservation shows when the page has taken the answer.
        witness = {**held[0], "id": "witness", "state": "returned"}
        late[0].fulfill(json={"reservations": [*held, witness]})
        expect(page.locator(".order.returned")).to_have_count(1)
        expect(page.locator(".order.booked")).to_contain_text("Seat C6")
        self.expect_cart(page)

    def test_silent_connection_is_replaced(self):
        page = self.open()
        page.clock.install()
        page.reload()
        self.expect_live(page)
        with page.expect_request("**/stock/events*"):
            # Sooner than the service's next heartbeat.
            page.clock.run_for(45_000)
        self.expect_live(page)

    def test_confirmation_without_answer_is_left_to_the_buyer(self):
        page = self.open()
        self.seat(page, "C7").click()
        confirm = page.get_by_role("button", name="Confirm")
        page.route("**/confirm", lambda route: route.abort())
        confirm.click()
        # Whoever reads that the page tries again waits until the hold is over.
        expect(page.locator(".notice")).to_contain_text("please try again")
        expect(page.locator(".notice")).not_to_contain_text("trying again")
        page.unroute("**/confirm")
        confirm.click()
        expect(page.locator(".order.booked")).to_contain_text("Seat C7")
        expect(page.locator(".notice")).to_have_count(0)

    def test_own_seat_is_asked_for_until_there_is_an_answer(self):
        page = self.open()
        self.seat(page, "C8").click()
        self.expect_seat(page, "C8", "yours")
        # More than the page asks for when it is loaded and connected. Live events come all the while.
        failures = [429, None]

        def fail(route):
            status = failures.pop()
            if status is None:
                return route.abort()
            problem = {"status": status, "code": "unavailable", "detail": "Away for the moment.", "retryable": True}
            route.fulfill(status=status, content_type="application/problem+json", json=problem)

        self.intercept(page, "**/v1/reservations?*", fail, times=len(failures))
        page.reload()
        self.expect_live(page)
        self.expect_seat(page, "C8", "yours")
        self.assertEqual(failures, [])

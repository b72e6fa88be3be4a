"""What a person does with the page, in a real browser. Run by scripts/test.d/browser.sh."""

import os
import re
import sys
import unittest

from playwright.sync_api import expect

from browser_case import BrowserCase
from cart_tests import OneCart
from follow_tests import ActsOfOthers, LateConfirmation
from hall_tests import LargeHall
from inventory_tests import Hotel, ManyItems
from line_tests import WaitingInLine
from network_tests import BadNetwork
from operator_tests import Operating, OperatorDesk
from order_tests import OperatorOrders
from service import ADMIN
from place_tests import EndedSales, Places
from stock_tests import ConfirmedByTheShop, OwnStock
from tab_tests import SeveralTabs
from theatre_tests import SecondSearch, Theatre, TimedSale
from wait_tests import WaitingForARelease

__all__ = [
    "ActsOfOthers", "BadNetwork", "ConfirmedByTheShop", "Hotel", "LargeHall", "LateConfirmation", "ManyItems", "OneCart",
    "Operating", "OperatorDesk", "OperatorOrders", "OwnStock", "EndedSales", "Places",
    "SecondSearch", "SeveralTabs", "Theatre", "TimedSale", "WaitingForARelease",
    "WaitingInLine",
]


class Buying(BrowserCase):
    def test_hold_and_confirm_by_mouse(self):
        page = self.open()
        self.take(page, "C5")
        expect(page.locator(".hold .clock")).to_have_text(re.compile(r"^[23]:\d\d$"))
        self.shot(page, "held")
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked")).to_contain_text("Seat C5")
        expect(self.seat(page, "C5")).to_have_attribute("aria-label", "Seat C5, booked")
        self.assertEqual(self.service.item("concert")["sold"], 1)
        # Somebody else sees it sold.
        self.expect_seat(self.open(), "C5", "sold")

    def test_hold_and_release_by_keyboard(self):
        page = self.open()
        page.keyboard.press("Tab")
        expect(page.get_by_role("link", name="Go to what is on sale")).to_be_focused()
        page.keyboard.press("Enter")
        # Past the size of the party, and the button for the best seats.
        for _ in range(3):
            page.keyboard.press("Tab")
        expect(self.seat(page, "A1")).to_be_focused()
        for key in ["ArrowDown", "ArrowDown", "ArrowRight", "End", "ArrowLeft"]:
            page.keyboard.press(key)
        expect(self.seat(page, "C11")).to_be_focused()
        page.keyboard.press("Enter")
        self.expect_seat(page, "C11", "yours")
        expect(self.seat(page, "C11")).to_be_focused()
        expect(page.locator("#announcer")).to_contain_text("Seat C11 is held for you")
        # By the link to the cart that follows each item.
        for key in ["Tab", "Enter", "Tab"]:
            page.keyboard.press(key)
        expect(page.get_by_role("button", name="Remove: Seat C11")).to_be_focused()
        page.keyboard.press("Enter")
        expect(page.locator(".hold")).to_have_count(0)
        self.expect_seat(page, "C11", "free")
        expect(page.locator("#cart-title")).to_be_focused()

    def test_two_browsers_race_for_one_seat(self):
        pages = [self.open(), self.open()]
        # Neither request leaves before both are made: a page that sees the seat taken does not ask for it.
        self.send_together(pages, "**/v1/reservations")
        for page in pages:
            self.seat(page, "D6").click()
        notices = [page.locator(".notice") for page in pages]
        expect(pages[0].locator(".hold").or_(notices[0]).first).to_be_visible()
        expect(pages[1].locator(".hold").or_(notices[1]).first).to_be_visible()
        winners = [page for page in pages if page.locator(".hold").count() == 1]
        self.assertEqual(len(winners), 1)
        loser = pages[1 - pages.index(winners[0])]
        expect(loser.locator(".notice")).to_contain_text("taken: D6")
        self.expect_seat(loser, "D6", "held")
        self.shot(loser, "told")
        offer = loser.get_by_role("button", name=re.compile("^Take D[57] instead$"))
        offer.click()
        expect(loser.locator(".hold")).to_contain_text(re.compile("Seat D[57]"))
        self.assertEqual(self.service.item("concert")["held"], 2)

    def test_double_click_is_one_wish(self):
        page = self.open()
        self.seat(page, "E3").dblclick()
        self.expect_seat(page, "E3", "yours")
        self.add_button(page, "poster").dblclick()
        self.expect_cart(page, "Seat E3", "Signed poster × 1")
        expect(self.add_button(page, "poster")).to_be_enabled()
        self.assertEqual(self.service.item("concert")["held"], 1)
        self.assertEqual(self.service.item("poster")["held"], 1)
        expect(page.locator(".notice")).to_have_count(0)

    def test_reload_in_the_middle_of_a_hold(self):
        page = self.open()
        self.take(page, "F4")
        page.reload()
        self.expect_seat(page, "F4", "yours")
        expect(page.locator(".hold .clock")).to_have_text(re.compile(r"^2:\d\d$|^3:00$"))
        page.get_by_role("button", name="More time").click()
        expect(page.locator("#announcer")).to_contain_text("more")

    def test_reload_while_the_answer_is_missing(self):
        page = self.open()
        keys = []
        page.on("request", lambda request: keys.append(request.headers.get("idempotency-key")) if request.method == "POST" else None)

        def lose_answer(route):
            if route.request.method != "POST":
                return route.continue_()
            route.fetch()
            return route.abort()

        page.route("**/v1/reservations", lose_answer)
        self.seat(page, "G7").click()
        expect(page.locator(".notice")).to_contain_text("nothing is reserved twice")
        self.shot(page, "no-answer")
        page.unroute("**/v1/reservations")
        page.reload()
        self.expect_seat(page, "G7", "yours")
        expect(page.locator(".hold")).to_have_count(1)
        self.assertEqual(len(set(keys)), 1)
        self.assertGreaterEqual(len(keys), 2)
        self.assertEqual(self.service.item("concert")["held"], 1)

    def answer_instead(self, page, path, status):
        """A proxy has a page of its own for one request that the service has carried out. What the service had said."""
        answers = []

        def replace(route):
            answers.append(route.fetch())
            route.fulfill(status=status, content_type="text/html", body="<h1>We will be right back</h1>")

        self.intercept(page, path, replace)
        return answers

    def test_page_of_a_proxy_is_no_answer(self):
        page = self.open()
        for label, path, status in (("G6", "**/v1/reservations", 200), ("G7", "**/change", 408), ("G8", "**/change", 502)):
            answers = self.answer_instead(page, path, status)
            self.seat(page, label).click()
            expect(page.locator(".notice")).to_contain_text("nothing is reserved twice")
            self.expect_seat(page, label, "yours")
            expect(page.locator(".notice")).to_have_count(0)
            self.assertTrue(answers[0].ok)
        self.assertEqual(self.service.item("concert")["held"], 3)

    def test_page_of_a_proxy_is_no_booking(self):
        page = self.open()
        self.seat(page, "G6").click()
        # Or the page would learn of the booking by itself.
        page.route("**/v1/reservations?*", lambda route: route.abort())
        self.answer_instead(page, "**/confirm", 200)
        page.get_by_role("button", name="Confirm").click()
        page.get_by_role("button", name="Try now").click()
        expect(page.locator(".order.booked")).to_contain_text("Seat G6")
        self.take(page, "G7")

    def test_poster_is_not_asked_for_anew_before_the_answer(self):
        page = self.open()
        page.route("**/v1/reservations", lambda route: route.abort())
        self.add_button(page, "poster").click()
        expect(page.locator(".notice")).to_contain_text("nothing is reserved twice")
        expect(self.add_button(page, "poster")).to_be_disabled()
        # Nor after a reload.
        page.reload()
        expect(page.locator(".notice")).to_contain_text("nothing is reserved twice")
        expect(self.add_button(page, "poster")).to_be_disabled()
        page.unroute("**/v1/reservations")
        expect(page.locator(".hold")).to_have_count(1)
        expect(self.add_button(page, "poster")).to_be_enabled()
        self.assertEqual(self.service.item("poster")["held"], 1)

    def test_browser_that_stores_nothing(self):
        page = self.open()
        self.forbid_storage(page)
        page.reload()
        self.expect_live(page)
        self.take(page, "A7")
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked")).to_contain_text("Seat A7")

    def test_refused_request_is_sent_by_nobody_but_the_buyer(self):
        page = self.open()
        problem = {"status": 503, "code": "unavailable", "detail": "Away for the moment.", "retryable": True}
        page.route("**/v1/reservations", lambda route: route.fulfill(
            status=503, content_type="application/problem+json", headers={"Retry-After": "1"}, json=problem))
        self.seat(page, "A5").click()
        expect(page.locator(".notice")).to_contain_text("Away for the moment.")
        page.unroute("**/v1/reservations")
        self.take(page, "A6")
        posts = []
        page.on("request", lambda request: request.method == "POST" and posts.append(request.url))
        page.reload()
        self.expect_live(page)
        self.expect_seat(page, "A6", "yours")
        # Disabled while anything remains to be sent.
        expect(page.get_by_role("button", name="Confirm")).to_be_enabled()
        self.assertEqual(posts, [])
        self.expect_seat(page, "A5", "free")
        self.assertEqual(self.service.item("concert")["held"], 1)

    def test_link_from_another_site(self):
        page = self.open()
        self.seat(page, "C6").click()
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked")).to_have_count(1)
        mail = page.context.new_page()
        # To the browser, localhost is another site than 127.0.0.1.
        elsewhere = f"http://localhost:{self.service.port}/mail"
        mail.route(elsewhere, lambda route: route.fulfill(
            content_type="text/html", body=f'<a href="{self.service.url}">Your booking</a>'))
        mail.goto(elsewhere)
        # While it intercepts requests, Playwright does not show the fields that the browser adds.
        mail.unroute(elsewhere)
        with mail.expect_response(f"{self.service.url}/") as arrival:
            mail.get_by_role("link").click()
        self.assertEqual(arrival.value.request.header_value("sec-fetch-site"), "cross-site")
        self.expect_live(mail)
        expect(mail.locator(".order.booked")).to_contain_text("Seat C6")
        self.expect_seat(mail, "C6", "yours")

    def test_focus_stays_where_the_keyboard_is(self):
        page = self.open()
        self.take(page, "F1", "F2")
        more = page.get_by_role("button", name="More time")
        more.focus()
        page.keyboard.press("Enter")
        expect(page.locator("#announcer")).to_contain_text("Seat F1, Seat F2: held for")
        expect(more).to_be_focused()
        page.get_by_role("button", name="Confirm").focus()
        page.keyboard.press("Enter")
        expect(page.locator(".order.booked")).to_have_count(1)
        expect(page.locator("#cart-title")).to_be_focused()

    def test_honest_scarcity(self):
        for quantity in (12, 12):
            self.service.buy_elsewhere(item="poster", quantity=quantity)
        page = self.open()
        expect(self.card(page, "poster").locator(".left")).to_have_text("0")
        expect(self.card(page, "poster").locator(".note")).to_contain_text("24 are held at the moment")
        self.add_button(page, "poster").click()
        expect(page.locator(".notice")).to_contain_text("may become free")
        self.shot(page, "scarce")
        page.get_by_role("button", name=re.compile("^Wait for it")).click()
        expect(page.locator(".notice.calm")).to_contain_text("Waiting for Signed poster")

    def test_service_restarted_under_an_open_page(self):
        page = self.open()
        self.take(page, "B2")
        self.service.stop()
        expect(page.locator("#live-text")).to_have_text("No connection, trying again")
        self.seat(page, "B3").click()
        expect(page.locator(".notice")).to_contain_text("No answer for Seat B3")
        self.shot(page, "away")
        self.service.start()
        expect(page.locator("#live-text")).to_have_text("Live")
        self.expect_seat(page, "B3", "yours")
        self.expect_seat(page, "B2", "yours")
        expect(page.locator(".notice")).to_have_count(0)
        self.assertEqual(self.service.item("concert")["held"], 2)


class ShortHolds(BrowserCase):
    arguments = ("--hold", "4s")

    def test_countdown_to_expiry(self):
        page = self.open()
        self.take(page, "H8")
        # Looked at once a second: "0:01" alone could be missed.
        expect(page.locator(".hold.soon .clock")).to_have_text(re.compile("0:0[01]"))
        self.shot(page, "soon")
        expect(page.locator(".notice")).to_contain_text("ran out")
        expect(page.locator(".hold")).to_have_count(0)
        self.expect_seat(page, "H8", "free")
        page.get_by_role("button", name="Hold Seat H8 again").click()
        self.expect_seat(page, "H8", "yours")

    def test_expiry_in_two_tabs(self):
        page = self.open()
        other = self.open_beside(page)
        self.seat(page, "E1").click()
        self.expect_seat(other, "E1", "yours")
        for tab in (page, other):
            expect(tab.locator(".hold")).to_have_count(0)
            self.expect_seat(tab, "E1", "free")

    def test_request_repeated_after_its_hold_is_over(self):
        page = self.open()
        other = self.open()

        def lose_answer(route):
            if route.request.method == "POST":
                route.fetch()
                route.abort()
            else:
                route.continue_()

        page.route("**/v1/reservations", lose_answer)
        self.seat(page, "A1").click()
        self.expect_seat(page, "A1", "pending")
        self.expect_seat(other, "A1", "held")
        self.expect_seat(other, "A1", "free")
        # No answer arrives before the reload: the page would show it, and the reload would take it away.
        page.reload()
        expect(page.locator(".notice")).to_contain_text("No answer for Seat A1")
        page.unroute("**/v1/reservations")
        expect(page.locator(".notice")).to_contain_text("ran out")
        expect(page.locator(".hold")).to_have_count(0)
        self.expect_seat(page, "A1", "free")


class Looking(BrowserCase):
    def test_small_screen(self):
        page = self.open(viewport={"width": 360, "height": 740}, has_touch=True)
        self.seat(page, "A12").tap()
        self.expect_seat(page, "A12", "yours")
        self.assertLessEqual(page.evaluate("document.documentElement.scrollWidth"), 360)
        box = self.seat(page, "A11").bounding_box()
        self.assertGreaterEqual(min(box["width"], box["height"]), 24)
        for button in page.locator(".hold button:visible").all():
            self.assertGreaterEqual(button.bounding_box()["height"], 44)
        self.check_accessibility(page, "360 px")

    def test_korean(self):
        page = self.open(locale="ko-KR")
        expect(page.locator("html")).to_have_attribute("lang", "ko")
        expect(page.locator("h1")).to_have_text("마음껏 고르세요. 결정하는 동안 맡아 드립니다.")
        expect(self.card(page, "concert").locator("h2")).to_have_text("현악의 밤")
        self.service.buy_elsewhere(item="poster", quantity=24)
        self.add_button(page, "poster").click()
        expect(page.locator(".notice")).to_contain_text("다른 고객이 예약 중인")
        self.seat(page, "A1").click()
        expect(self.seat(page, "A1")).to_have_attribute("aria-label", "A1 좌석, 내 좌석")
        # No English is left where a buyer reads.
        texts = page.locator("[data-t]").all_inner_texts()
        self.assertEqual([text for text in texts if re.search("[A-Za-z]{3}", text.replace("Enter", ""))], [])

    def test_accessibility(self):
        for scheme in ("light", "dark"):
            page = self.open(color_scheme=scheme)
            self.check_accessibility(page, f"{scheme}, empty")
            taken = "A2" if scheme == "light" else "A3"
            self.service.buy_elsewhere(item="concert", seat=taken)
            self.take(page, "B1" if scheme == "light" else "B2")
            page.locator(".hold .primary").first.click()
            expect(page.locator(".order.booked")).to_have_count(1)
            self.take(page, "C1" if scheme == "light" else "C2")
            self.expect_seat(page, taken, "held")
            page.evaluate("sessionStorage.clear()")
            self.check_accessibility(page, f"{scheme}, with reservations")
            operator = self.open(f"/operator#{ADMIN}", color_scheme=scheme)
            expect(operator.locator("#items tr").first).to_be_visible()
            self.check_accessibility(operator, f"{scheme}, operator")


def load_tests(_loader, classes, _pattern):
    """BROWSER_HALF, 0 or 1, selects every second test."""
    tests = [test for suite in classes for test in suite]
    if half := os.environ.get("BROWSER_HALF"):
        tests = tests[int(half)::2]
    return unittest.TestSuite(tests)


if __name__ == "__main__":
    result = unittest.main(exit=False, verbosity=2).result
    bad = {test.id() for test, _ in result.failures + result.errors}
    sys.stderr.flush()
    print(f"{result.testsRun - len(bad)} passed, {len(bad)} failed")
    sys.exit(1 if bad or not result.testsRun else 0)

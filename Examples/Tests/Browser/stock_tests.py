"""Tests of a shop whose stock was imported from a file."""

import re
from urllib.parse import quote

from playwright.sync_api import expect

from browser_case import PHONE, BrowserCase
from service import ADMIN

HEADER = "item,name,seat,night,capacity,limit,strategy\n"
MUG = "머그/a+b & c"
COACH = [f"{row}{letter}" for row in (1, 2, 10) for letter in "ABCD"]
THEATRE = [f"Row {row} Seat {seat}" for row in (2, 10) for seat in range(1, 21)]


def seats(item, name, labels, capacity=1, strategy=""):
    return "".join(f"{item},{name},{label},,{capacity},,{strategy}\n" for label in labels)


class OwnStock(BrowserCase):
    arguments = ("--buyers-confirm",)
    stock = (
        HEADER + seats("coach", "Coach to Busan", COACH) + seats("play", "Hamlet", THEATRE, strategy="queued")
        + f"{MUG},Mug <b>XL</b>,,,30,3,\n"
        + "".join(f"room,Sea view,,2031-03-{day:02},2,,\n" for day in range(1, 26))
    )

    def labels(self, page, item):
        return self.card(page, item).locator("[data-seat]").evaluate_all("seats => seats.map(seat => seat.dataset.seat)")

    def test_every_kind_in_one_cart(self):
        # West of Greenwich, a date that is parsed as midnight UTC would be shown as the previous day.
        page = self.open(timezone_id="America/Los_Angeles")
        expect(page.locator(".item h2")).to_have_text(["Coach to Busan", "Hamlet", "Mug <b>XL</b>", "Sea view"])
        self.assertEqual(self.labels(page, "coach"), COACH)
        self.assertEqual(self.labels(page, "play"), THEATRE)
        expect(page.locator("body")).not_to_contain_text(re.compile("strategy|locked|queued", re.I))
        self.take(page, "10A")
        page.get_by_label("Check-in").fill("2031-03-02")
        page.get_by_label("Check-out").fill("2031-03-28")
        expect(self.card(page, "room")).to_contain_text("No room for the night of Mar 26, 2031")
        expect(self.add_button(page, "room")).to_be_disabled()
        page.get_by_label("Check-out").fill("2031-03-24")
        self.add_button(page, "room").click()
        page.get_by_role("button", name="Drop last night").click()
        expect(page.locator("#cart")).to_contain_text("Mar 2, 2031 to Mar 23, 2031, 21 nights")
        page.get_by_label("Quantity").fill("3")
        self.add_button(page, MUG).click()
        page.get_by_role("button", name="One fewer").click()
        with page.expect_response(lambda response: response.status == 409) as refusal:
            self.add_button(page, MUG).click()
        self.assertEqual(refusal.value.json()["code"], "buyer-limit")
        expect(page.locator(".notice")).to_contain_text(refusal.value.json()["detail"])
        expect(page.locator('[data-night="2031-03-22"]')).to_contain_text("1 left")
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked .entry strong")).to_have_text(["Seat 10A", "Sea view × 1", "Mug <b>XL</b> × 2"])
        self.assertEqual([len(order["lines"]) for order in self.reservations("confirmed")], [23])

    def test_party_waits_in_line_once_on_a_korean_phone(self):
        page = self.open(locale="ko-KR", **PHONE)
        self.seat(page, "2B").tap()
        self.expect_cart(page, "2B 좌석")
        for label in THEATRE[:7]:
            self.seat(page, label).tap()
        page.get_by_role("button", name="7석 줄 서기").tap()
        expect(page.locator("#cart .entry")).to_have_count(8, timeout=60_000)
        expect(page.get_by_role("timer")).to_have_count(1)
        self.assertEqual([len(cart["lines"]) for cart in self.reservations("held")], [7, 1])
        self.assertLessEqual(page.evaluate("document.documentElement.scrollWidth"), 360)
        expect(self.card(page, "play").get_by_text("좌석이 더 있습니다")).to_be_visible()
        page.evaluate("scrollTo(0, 0)")
        page.locator("#cart-bar").tap()
        expect(page.get_by_role("timer")).to_be_in_viewport()
        page.get_by_role("button", name="빼기: Row 2 Seat 7").tap()
        expect(page.locator("#cart .entry")).to_have_count(7)
        # The second of the two confirmations is lost.
        self.intercept(page, f"**/{self.reservations('held')[0]['id']}/confirm", lambda route: route.abort())
        page.get_by_role("button", name="확정").tap()
        expect(page.locator(".notice.calm")).to_contain_text("2B 좌석 예매가 완료되었습니다. 장바구니에 남은 항목: Row 2 Seat 1")
        page.get_by_role("button", name="지금 다시 시도").tap()
        expect(page.locator(".order.booked")).to_contain_text(["예약 번호", "예약 번호"])
        self.assertEqual([self.service.item(item)["sold"] for item in ("play", "coach")], [6, 1])
        self.check_accessibility(page, "own stock, 360 px")

    def test_open_page_follows_imports_and_closing(self):
        page = self.open()
        self.add_button(page, MUG).click()
        self.expect_cart(page, "Mug <b>XL</b> × 1")
        self.service.import_stock(
            HEADER + seats("coach", "Coach to Busan", ["3A"]) + seats("coach", "Coach to Busan", ["1A"], capacity=0)
            + "".join(f"tea-{number},Tea {number},,,{number},,\n" for number in range(1, 121)))
        self.service.ask("POST", f"/v1/admin/items/{quote(MUG, safe='')}/close", ADMIN, {"reason": "over"})
        expect(page.locator(".item h2")).to_have_text(["Coach to Busan", "Hamlet", "Sea view", *(f"Tea {n}" for n in range(1, 8))])
        self.expect_seat(page, "3A", "free")
        self.assertEqual(self.labels(page, "coach"), [*COACH[1:8], "3A", *COACH[8:]])
        page.get_by_role("button", name="Next").click()
        expect(self.card(page, "tea-8").locator(".left")).to_have_text("8")
        self.shot(page, "many")
        page.get_by_label("Find an item").fill("tea 120")
        expect(page.locator(".item .left")).to_have_text(["120"])
        # A held item that has been closed still shows its name, and the hold can be confirmed.
        page.reload()
        page.get_by_role("button", name="Confirm").click()
        expect(page.locator(".order.booked")).to_contain_text("Mug <b>XL</b> × 1")


class ConfirmedByTheShop(BrowserCase):
    arguments = ("--cart-lines", "2")
    stock = HEADER + seats("coach", "Coach to Busan", COACH)

    def test_buyer_neither_confirms_nor_returns(self):
        page = self.open()
        self.take(page, "1A", "1B")
        self.seat(page, "1C").click()
        expect(page.locator(".notice")).to_contain_text("at most 2")
        [cart] = self.reservations("held")
        expect(page.locator("#cart")).to_contain_text(cart["orderId"])
        expect(page.get_by_role("button", name="Confirm")).to_have_count(0)
        self.service.ask("POST", f"/v1/admin/reservations/{cart['id']}/confirm", ADMIN, {"reason": "paid", "reference": "pay-17"})
        expect(page.locator(".order.booked")).to_contain_text("pay-17", timeout=60_000)
        expect(page.locator(".order button")).to_have_count(0)
        self.expect_cart(page)

"""Seats whose labels are UUIDs, and a shop with many ended sales."""

import uuid

from playwright.sync_api import expect

from browser_case import PHONE, BrowserCase
from operator_case import OperatorCase


def label(section, seat):
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{section}{seat}"))


def line(section, seat):
    return {"item": "show", "seat": label(section, seat)}


class Places(OperatorCase):
    stock = "item,section,row,seat,seat_id\n" + "".join(
        f"show,{section},A,{seat},{label(section, seat)}\n" for section, size in (("Stalls", 6), ("Box", 3)) for seat in range(1, size + 1))

    def test_larger_party_can_reuse_the_buyers_own_seats(self):
        page = self.open()
        for count, seats in ((2, (3, 4)), (4, range(1, 5)), (6, range(1, 7))):
            page.get_by_label("Seats together").select_option(str(count))
            page.get_by_role("button", name="Find the best seats").click()
            self.expect_cart(page, *(f"Stalls, Row A, Seat {seat}" for seat in seats))
        expect(page.locator(".notice")).to_have_count(0)

    def test_buyer_sees_and_enters_seats_by_section_and_row(self):
        page = self.open(**PHONE)

        def overtake(route):
            self.hold("other", line("Stalls", 1))
            route.continue_()

        page.get_by_role("searchbox", name="Find a seat or row").fill("stalls a1")
        page.keyboard.press("Enter")
        expect(self.seat(page, label("Stalls", 1))).to_be_focused()
        self.intercept(page, "**/v1/reservations", overtake)
        page.keyboard.press("Enter")
        expect(page.locator(".notice")).to_contain_text("taken: Stalls, Row A, Seat 1. Available nearby: Stalls, Row A, Seat 2;")
        self.shot(page, "taken", full_page=False)
        page.get_by_role("button", name="Take Stalls, Row A, Seat 2 instead").click()
        self.expect_cart(page, "Stalls, Row A, Seat 2")

    def test_operator_sees_and_enters_seats_by_section_and_row(self):
        self.sell("pay-1", line("Stalls", 6))
        self.sell("pay-2", line("Stalls", 2), line("Stalls", 1))
        page = self.open_desk()
        order = self.orders(page).first
        expect(order.locator("strong")).to_have_text("show · Stalls, Row A, Seat 1; Stalls, Row A, Seat 2")
        order.get_by_role("button", name="Exchange").click()
        field = page.locator("#dialog-fields input").first
        expect(field).to_have_value("Stalls, Row A, Seat 1")
        field.fill("a6")
        self.give_reason(page, "asked")
        expect(page.locator("#dialog-error")).to_contain_text("taken: Stalls, Row A, Seat 6")
        self.shot(page, "exchange", full_page=False)
        field.fill("Box, row A, seat 3")
        self.give_reason(page, "asked")
        expect(order.locator("strong")).to_have_text("show · Box, Row A, Seat 3; Stalls, Row A, Seat 2")


class EndedSales(BrowserCase):
    stock = "item,capacity,opens,closes\nshow 31,5,2099-01-01T00:00Z,\nshow 32,5,,\n" + "".join(
        f"show {day},5,,2020-01-01T00:00Z\n" for day in range(1, 31))

    def test_items_on_sale_are_listed_first(self):
        expect(self.open().locator(".item h2")).to_have_text([f"show {day}" for day in (32, 31, *range(1, 9))])

"""A hall of 2,000 seats with sections and aisles, and sales that open at a time."""

import datetime
import re
from urllib.parse import parse_qs, urlsplit

from playwright.sync_api import expect

from browser_case import PHONE, BrowserCase
from service import ADMIN

SECTIONS = (("Stalls", 24, 42), ("Dress Circle", 12, 42), ("Balcony", 14, 35))


def hall():
    """Each row has aisles after the seats 8 and 28. The first rows of a section lack seats at their ends."""
    rows = [
        f"gala,Spring gala,{section},{chr(65 + row)},{seat},{seat + (seat > 8) + (seat > 28)}\n"
        for section, count, length in SECTIONS for row in range(count)
        for seat in range(1 + max(0, 3 - row), length + 1 - max(0, 3 - row))
    ]
    return "item,name,section,row,seat,position\n" + "".join(rows)


class Theatre(BrowserCase):
    arguments = ("--checkout-url", "/checkout?shop=1")
    stock = hall()

    def test_cart_shows_eight_seats_under_their_event_with_their_count(self):
        for name, device in (("laptop", {"viewport": {"width": 1366, "height": 650}}), ("phone", PHONE)):
            page = self.open(**device)
            page.get_by_label("Seats together").select_option("8")
            page.get_by_role("combobox", name="Section").select_option("Dress Circle")
            page.get_by_role("button", name="Find the best seats").click()
            expect(page.locator("#cart .seat-count")).to_have_text("8 seats")
            expect(page.locator("#cart .event")).to_have_text(["Spring gala"])
            page.locator("#cart").scroll_into_view_if_needed()
            self.shot(page, name, full_page=False)
            for element in page.locator("#cart .entry, #cart .seat-count").all():
                expect(element).to_be_in_viewport(ratio=0.99)
            self.check_accessibility(page, name)
            page.get_by_role("button", name="Empty cart").click()
            self.expect_cart(page)

    def test_sections_best_seats_and_checkout(self):
        page = self.open(viewport={"width": 1280, "height": 900})
        sections = page.get_by_role("group", name="Sections").get_by_role("button")
        expect(sections).to_have_text(["Stalls 996 free", "Dress Circle 492 free", "Balcony 478 free"])
        expect(page.locator(".stage")).to_be_visible()
        self.assertTrue(page.locator(".map-frame").evaluate(
            "frame => frame.scrollWidth <= frame.clientWidth && frame.scrollHeight <= frame.clientHeight"))
        left = {label: self.seat(page, f"Stalls {label}").bounding_box()["x"] for label in ("A7", "D7", "D8", "D9")}
        self.assertAlmostEqual(left["A7"], left["D7"], delta=1)
        self.assertAlmostEqual(left["D9"] - left["D8"], 2 * (left["D8"] - left["D7"]), delta=1)
        self.shot(page, "stalls")

        page.get_by_label("Seats together").select_option("4")
        page.get_by_role("combobox", name="Section").select_option("Dress Circle")
        page.get_by_role("button", name="Find the best seats").click()
        self.expect_cart(page, *(f"Seat Dress Circle A{seat}" for seat in range(20, 24)))
        self.expect_seat(page, "Dress Circle A21", "yours")
        expect(sections.nth(1)).to_have_text("Dress Circle 488 free")
        expect(sections.nth(1)).to_have_attribute("aria-pressed", "true")
        sections.nth(2).click()
        self.take(page, "Balcony C9")
        self.shot(page, "balcony")

        [cart] = self.reservations("held")
        expect(page.locator("#cart")).not_to_contain_text(cart["id"])
        page.route("**/checkout?*", lambda route: route.fulfill(content_type="text/html", body="<h1>Pay</h1>"))
        page.get_by_role("button", name="Go to checkout").click()
        expect(page.locator("h1")).to_have_text("Pay")
        self.assertEqual(parse_qs(urlsplit(page.url).query), {"shop": ["1"], "reservation": [cart["id"]]})

        phone = self.open(**PHONE)
        phone.get_by_role("button", name="Find the best seats").tap()
        self.expect_seat(phone, "Stalls A21", "yours")
        expect(self.seat(phone, "Stalls A21")).to_be_in_viewport()
        self.assertGreaterEqual(self.seat(phone, "Stalls B21").bounding_box()["width"], 24)
        self.assertLessEqual(phone.evaluate("document.documentElement.scrollWidth"), 360)
        self.shot(phone, "phone")
        expect(self.seat(phone, "Stalls A10")).not_to_be_in_viewport()
        phone.get_by_role("button", name="← More seats").tap()
        expect(self.seat(phone, "Stalls A10")).to_be_in_viewport()


class SecondSearch(BrowserCase):
    arguments = ("--buyers-confirm",)
    stock = "item,limit,section,row,seat,seat_id\n" + "".join(
        f"show,9,Stalls,{row},{seat},{1000 + 10 * number + seat}\n" for number, row in enumerate("AB") for seat in range(1, 8))

    def test_new_seats_replace_the_earlier_ones(self):
        page = self.open(viewport={"width": 1280, "height": 720})

        def search(count):
            page.get_by_label("Seats together").select_option(str(count))
            page.get_by_role("button", name="Find the best seats").click()

        def expect_row(row, seats):
            self.expect_cart(page, *(f"Stalls, Row {row}, Seat {seat}" for seat in seats))

        search(3)
        expect_row("A", range(3, 6))
        search(5)
        expect_row("B", range(1, 6))
        # Together with the earlier seats, these would exceed the buyer's limit.
        search(7)
        expect_row("A", range(1, 8))
        expect(page.get_by_role("button", name="Confirm")).to_be_in_viewport(ratio=1)
        self.shot(page, "seven", full_page=False)
        page.reload()
        search(8)
        expect(page.locator(".notice")).to_contain_text("The largest block has 7")
        expect_row("A", range(1, 8))
        search(3)
        expect(page.locator("#cart .entry")).to_have_count(3)


class TimedSale(BrowserCase):
    today = datetime.date.today()
    stock = (
        "item,name,section,row,seat,night,capacity,opens,closes\n"
        + "".join(f"show,Show,{section},A,{seat},,,,\n" for section in ("Front", "Back") for seat in (1, 2, 4))
        + "mug,Mug,,,,,5,,2020-01-01T00:00Z\n"
        + f"room,Room,,,,{today - datetime.timedelta(days=3)},1,,\nroom,,,,,{today + datetime.timedelta(days=3)},1,,\n"
    )

    def test_page_counts_down_and_opens_by_itself(self):
        page = self.open()
        # The buyer's clock is wrong by an hour.
        page.clock.set_system_time(datetime.datetime.now() + datetime.timedelta(hours=1))
        show = self.card(page, "show")
        best = page.get_by_role("button", name="Find the best seats")

        def open_in(seconds):
            time = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)
            self.service.import_stock(f"item,section,row,seat,opens\nshow,Front,A,1,{time.isoformat()}\n")

        open_in(600)
        expect(show).to_contain_text(re.compile(r"The sale opens in (9:\d\d|10:00)"))
        expect(best).to_be_disabled()
        expect(self.seat(page, "Front A1")).to_be_disabled()
        expect(self.card(page, "mug")).to_contain_text("The sale has ended.")
        expect(self.card(page, "mug").get_by_text("of 5 left")).to_be_hidden()
        expect(self.add_button(page, "mug")).to_be_disabled()
        expect(page.get_by_label("Check-in")).to_have_attribute("min", str(self.today + datetime.timedelta(days=3)))
        self.shot(page, "waiting")
        self.check_accessibility(page, "before the opening")

        desk = self.open(f"/operator#{ADMIN}")
        expect(desk.locator("#items .badge:visible")).to_have_text(["Sale ended", "Not open yet"])
        self.service.ask("POST", "/v1/admin/items/mug/close", ADMIN, {"reason": "test"})
        desk.get_by_role("button", name="Reopen: Mug").click()
        expect(desk.locator("#dialog-help")).to_contain_text("buyers will still be refused")
        self.shot(desk, "operator", full_page=False)

        open_in(5)
        expect(best).to_be_enabled()
        page.get_by_label("Seats together").select_option("3")
        best.click()
        expect(page.locator(".notice")).to_contain_text("The largest block has 2")
        page.get_by_role("button", name="Take seats apart").click()
        expect(page.locator("#cart .entry")).to_have_count(3)

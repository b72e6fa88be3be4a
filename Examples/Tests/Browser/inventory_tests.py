"""The operator looks over the stock of a large shop, and of a hotel."""

import datetime
from urllib.parse import parse_qs, urlsplit

from playwright.sync_api import expect

from browser_case import PHONE
from operator_case import OperatorCase

HEADER = "item,name,night,capacity\n"
SHIRTS = "shirt-m,Shirt,,4\nshirt-l,Shirt,,6\n"


class ManyItems(OperatorCase):
    stock = HEADER + SHIRTS + "".join(f"sku-{number},Tea {number},,{number}\n" for number in range(1, 301))

    def test_stock_is_filtered_and_paged_and_only_visible_items_are_fetched(self):
        page = self.open_desk()
        expect(page.locator("#board h2:visible")).to_have_text(["Orders", "Stock", "Diagnostics"])
        expect(page.get_by_label("Number")).to_be_focused()
        expect(page.get_by_text("stale fences refused")).to_be_hidden()
        asked = []
        page.on("request", lambda request: "/overview" in request.url and asked.append(parse_qs(urlsplit(request.url).query, True)))
        rows = page.locator("#items tr")
        expect(page.locator("#items-range")).to_have_text("1 to 10 of 302")
        page.get_by_role("button", name="Next", exact=True).click()
        expect(rows.locator("th")).to_contain_text([f"Tea {number}" for number in range(9, 19)])
        self.expect_counts(rows.first, 0, 0, 9)
        page.get_by_label("Find an item").fill("SKU-300")
        expect(rows).to_have_count(1)
        self.sell("pay-1", {"item": "sku-300", "quantity": 2})
        self.hold("ann", {"item": "sku-300"})
        self.expect_counts(rows, 2, 1, 297)
        with page.expect_request("**/overview?item="):
            page.get_by_label("Find an item").fill("coffee")
        expect(page.locator("#items-range")).to_contain_text("No item")
        self.assertEqual([query for query in asked if not 1 <= len(query.get("item", [])) <= 11], [])

    def test_items_with_the_same_name_show_their_ids_on_both_pages(self):
        shop = self.open()
        expect(shop.locator(".item h2").first).to_have_text("Shirt (shirt-l)")
        shop.get_by_role("button", name="Add to cart: Shirt (shirt-m)").click()
        self.expect_cart(shop, "Shirt (shirt-m) × 1")
        self.hold("ann", {"item": "shirt-l"})
        page = self.open_desk()
        self.expect_counts(page.get_by_role("row", name="Shirt (shirt-m)"), 0, 1, 3)
        self.search(page, item="Shirt")
        expect(page.locator("#search-error")).to_contain_text("Choose one item")
        expect(page.locator("#search-items option")).to_have_text(["Shirt (shirt-l)", "Shirt (shirt-m)"])
        self.search(page, item="Shirt (shirt-m)")
        expect(self.orders(page).locator("strong")).to_have_text(["Shirt (shirt-m) × 1"])


class Hotel(OperatorCase):
    stock = HEADER + "".join(
        f"{room},{datetime.date(2041, 3, 1) + datetime.timedelta(days)},{rooms}\n"
        for room, rooms in (("garden,Garden view", 5), ("sea/2,Sea view", 2)) for days in range(400))

    def test_rooms_are_shown_by_the_night(self):
        self.sell("pay-1", *({"item": "sea/2", "night": f"2041-03-0{day}"} for day in (2, 3)))
        # West of Greenwich, a date that is parsed as midnight UTC would be shown as the previous day.
        page = self.open_desk(timezone_id="America/Los_Angeles", **PHONE)
        expect(self.orders(page)).to_contain_text("Sea view × 1 (Mar 2, 2041 to Mar 4, 2041, 2 nights)")
        nights = page.locator("#nights tr")
        self.expect_counts(nights.first, 0, 0, 5)
        page.get_by_role("button", name="By night: Sea view").click()
        expect(page.locator("#nights-title")).to_be_focused()
        self.expect_counts(nights.filter(has_text="Mar 2, 2041"), 1, 0, 1)
        self.hold("ann", {"item": "sea/2", "night": "2041-03-02"})
        self.expect_counts(nights.filter(has_text="Mar 2, 2041"), 1, 1, 0)
        page.get_by_role("button", name="Next week").click()
        expect(nights.first).to_contain_text("Mar 8, 2041")
        page.get_by_label("From").fill("2042-04-01")
        expect(nights.first).to_contain_text("Apr 1, 2042")
        expect(nights.filter(has_text="Not on sale")).to_have_count(3)
        self.assertLessEqual(page.evaluate("document.documentElement.scrollWidth"), 360)
        self.check_accessibility(page, "nights, 360 px")

"""The operator finds reservations, ends them, and closes a sale."""

import csv
import os
import subprocess
from pathlib import Path

from playwright.sync_api import expect

from browser_case import BrowserCase
from service import ADMIN


class OperatorDesk(BrowserCase):
    arguments = ("--strategy", "atomic", "--rate", "100000", "--hold", "900s")

    def sell(self, reference, **line):
        token, hold = self.service.buy_elsewhere(**line)
        status, answer = self.service.ask("POST", f"/v1/reservations/{hold['id']}/confirm", token, key=reference)
        self.assertEqual(status, 200, answer)
        return hold["id"]

    def give_reason(self, page, reason):
        page.locator("#reason").fill(reason)
        page.locator("#dialog-do").click()

    def run_command(self, *arguments):
        return subprocess.run([os.environ["RESERVATION_SERVICE"], *arguments], capture_output=True, text=True, timeout=120)

    def test_operator_finds_cancels_returns_and_exports(self):
        reference = "<b>order+1&2</b>"
        sale = self.sell(reference, item="poster", quantity=3)
        holds = [self.service.buy_elsewhere(item="concert", seat=f"{row}{n}")[1] for row in "ABC" for n in range(1, 8)]
        page = self.open(f"/operator#{ADMIN}")
        found, status = page.locator("#found li"), page.locator("#search-status")

        def search(field, text):
            page.get_by_role("button", name="Clear").click()
            expect(found).to_have_count(20)
            page.get_by_label(field, exact=True).fill(text)
            page.keyboard.press("Enter")

        page.get_by_role("button", name="Older").click()
        expect(status).to_contain_text("21 to 22")
        expect(page.locator("#found")).to_contain_text(sale)
        page.get_by_role("button", name="Newer").click()
        expect(found).to_have_count(20)
        search("Number", "12345")
        expect(status).to_contain_text("No reservation matches")

        search("Holder", self.service.ask("GET", f"/v1/admin/reservations/{holds[0]['id']}", ADMIN)[1]["holder"])
        expect(found).to_have_count(1)
        found.get_by_role("button", name="Cancel").click()
        self.give_reason(page, "called us")
        expect(found).to_contain_text("Cancelled")
        self.assertEqual(self.service.item("concert")["held"], 20)

        search("Reference", reference)
        expect(found).to_have_count(1)
        expect(found).to_contain_text(reference)
        found.get_by_role("button", name="Return").click()
        page.get_by_label("Signed poster × 3").fill("1")
        # The service does it, and its answer is lost.
        page.route("**/return", lambda route: (route.fetch(), route.abort()), times=1)
        self.give_reason(page, "torn")
        expect(page.locator("#dialog-error")).to_contain_text("did not answer")
        page.locator("#dialog-do").click()
        expect(status).to_contain_text("A part was returned")
        self.assertEqual(self.service.item("poster")["sold"], 2)
        self.assertEqual(self.service.ask("GET", "/v1/admin/items/poster/ledger", ADMIN)[1]["entries"][-1]["actor"], "operator: torn")
        self.check_accessibility(page, "reservations")
        self.shot(page, "returned")
        found.get_by_role("button", name=sale).click()
        expect(found).to_have_count(1)
        expect(found).to_contain_text("Changed")

        page.get_by_role("button", name="Clear").click()
        page.locator("#search-item").select_option("concert")
        page.locator("#search-state").select_option("cancelled")
        with page.expect_download() as download:
            page.get_by_role("button", name="Export as CSV").click()
        _, row = csv.reader(Path(download.value.path()).read_text("utf-8-sig").splitlines())
        self.assertIn(holds[0]["id"], row)

    def test_operator_of_imported_stock_on_a_korean_phone(self):
        item = "drop-머그 1/2"
        page = self.open(f"/operator#{ADMIN}", locale="ko-KR", viewport={"width": 360, "height": 740})
        expect(page.locator("#rush-card")).to_be_visible()
        self.service.import_stock(f"item,name,capacity\n{item},머그잔,5\n")
        row = page.get_by_role("row", name="머그잔")
        expect(row).to_be_visible()

        expect(page.locator("#rush-card")).to_be_hidden()
        rush = self.run_command("rush", "--url", self.service.url, "--item", item, "--buyers", "1", "--admin-token", ADMIN)
        self.assertEqual(rush.returncode, 69)
        self.assertIn("real stock", rush.stderr)
        self.assertEqual(self.service.item(item)["available"], 5)

        self.sell("order-1", item=item, quantity=2)
        row.get_by_role("button", name="중지").click()
        self.give_reason(page, "가" * 67)
        expect(page.locator("#dialog-error")).to_contain_text("너무 깁니다")
        self.give_reason(page, "행사 종료")
        expect(row).to_contain_text("판매 중지됨")
        self.assertEqual(self.service.ask("GET", "/v1/items")[1]["items"], [])

        page.get_by_role("button", name="검색").click()
        page.get_by_role("button", name="반품", exact=True).click()
        self.check_accessibility(page, "dialog")
        self.shot(page, "dialog")
        self.give_reason(page, "파손")
        expect(row).to_contain_text("판매 0, 예약 중 0, 남음 5")
        row.get_by_role("button", name="재개").click()
        self.give_reason(page, "재입고")
        expect(row).not_to_contain_text("판매 중지됨")
        self.assertEqual(len(self.service.ask("GET", "/v1/items")[1]["items"]), 1)
        self.assertLessEqual(page.evaluate("document.documentElement.scrollWidth"), 360)

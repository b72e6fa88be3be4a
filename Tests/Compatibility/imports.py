"""Checks that this checkout stores every random export that a release stores correctly.

Arguments: this checkout's reservation-service, and then those of the releases. A failure prints its seed and its file.
"""

import csv
import io
import random
import sqlite3
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

SEEDS = range(150)
PAST = ["2020-03-04", "2021-11-25 10:00:00", ""]
FUTURE = ["2091-03-04", "2091-11-25 19:30"]

# Extra columns that do not affect what is sold, each with the values from which a row picks one at random.
ORDINARY = {
    "shop": {
        "price": ["9.90", "120.0000"], "Barcode": ["4006381333931", ""], "weight": ["0.250", "1.000"],
        "max_cart_qty": ["0.0000", "10000.0000"], "min_cart_qty": ["1.0000"], "use_config_max_sale_qty": ["0", "1"],
        "max_sale_qty": ["0", "9999"], "Maximum Purchase Quantity": ["0", ""], "maxQuantity": ["5", "100"],
        "Low stock": ["2.000", ""], "Download limit": ["-1", "3"], "is_in_stock": ["1"], "Status": ["active", "draft"],
        "created_at": PAST, "special_price_to_date": FUTURE, "Date sale price starts": FUTURE, "salestart": PAST,
        "Date": PAST, "arrivalDate": FUTURE, "Opening Stock": ["120"], "Closing Balance": ["45000"],
        "Position": ["0", "7"], "Section": ["Kitchen"], "On sale": ["TRUE", "FALSE"], "productName": ["Mug"],
    },
    "theatre": {
        "Price": ["25.00", "40"], "Category": ["Premium", "Restricted view"], "Wheelchair": ["yes", "no"],
        "Status": ["available", "Open", ""], "State": ["NY"], "Seat status": ["0", "A"], "Sold": ["no", ""],
        "Reserved": ["yes"], "Ticket status": ["Reserved seating"], "Free": ["yes", "no"], "qty": ["1"],
        "Date": FUTURE, "Doors open": FUTURE, "Start": FUTURE, "onsaledate": PAST, "Age limit": ["12", "18"],
        "maxTickets": ["0", "999"], "Pos": ["10", "31"], "Seat rank": ["1", "2"],
    },
    "hotel": {
        "Rate": ["89.00"], "maxPersons": ["2", "3"], "Min stay": ["1", "2"], "Max stay": ["14"], "Day": ["Mon", "Tue"],
        "Closed": ["0"], "Closed to arrival": ["no"], "Updated": PAST, "Board": ["BB", "HB"],
    },
}

# The intended exceptions. A release stores these files, but this checkout refuses them to prevent the wrong sale.
EXCEPTIONS = {
    "one buyer gets more than two": "item,capacity,maxtickets\ncap,50,2",
    "the item sells before its sale opens": "item,capacity,salestart\ncap,50,2091-03-04",
    "the item sells after its sale has closed": "item,capacity,saleend\ncap,50,2020-03-04",
    "50 units sell where 4 exist": "item,capacity,on hand\ncap,50,4",
    "a seat that was sold elsewhere sells again": "item,seat,status\ng,A1,free\ng,A2,sold",
    "a row of totals sells as a seat": "item,section,row,seat\ng,Stalls,A,1\ng,Stalls,A,2\ng,Total,,2",
    "seats 2 and 3, which are apart, sell as neighbours": "item,seat\ng,A3\ng,A1\ng,A2\ng,A4",
    "seats of two rows sell as neighbours": "item,row,seat\ng,A,1\ng,,2\ng,B,7\ng,,3",
}


def export(seed):
    """Returns a file, and the buckets that it describes as (item, label, night, capacity)."""
    rng = random.Random(seed)
    kind = rng.choice(["shop", "shop", "theatre", "theatre", "hotel"])
    separator = rng.choice(",,;\t")
    counts = rng.choices([0, 1, 2, 12, 50, 999, 1500, 20000], k=rng.randint(2, 9))
    spelling = rng.choice(["{}", "{}", "{:.2f}", "{:.3f}", "{:.4f}"])
    cells = [spelling.format(count).replace(".", "," if separator == ";" else ".") for count in counts]
    if kind == "shop":
        ids = rng.choice(["item", "sku"])
        units = rng.choice(["capacity", "on_hand"])
        buckets = [(f"SKU-{index}", "", "", count) for index, count in enumerate(counts)]
        rows = [{ids: bucket[0], units: cell} for bucket, cell in zip(buckets, cells, strict=True)]
    elif kind == "hotel":
        buckets = [("double", "", f"2091-03-{index + 10}", count) for index, count in enumerate(counts)]
        rows = [{"item": "double", "night": b[2], "capacity": cell} for b, cell in zip(buckets, cells, strict=True)]
    else:
        section = rng.choice(["Stalls", "Total Lounge", "Box"])
        seats = [(row, number + 1) for row in "AB" for number in range(len(counts))]
        buckets = [("gala", f"{section} {row}{number}", "", 1) for row, number in seats]
        rows = rng.choice([
            [{"item": "gala", "seat": bucket[1]} for bucket in buckets],
            [{"item": "gala", "section": section, "row": row, "seat": number} for row, number in seats],
        ])
    for title, choices in rng.sample(sorted(ORDINARY[kind].items()), min(rng.choice([1, 2, 3, 4, 22]), len(ORDINARY[kind]))):
        for row in rows:
            row[title] = rng.choice(choices)
    text = io.StringIO()
    writer = csv.DictWriter(text, rng.sample(list(rows[0]), len(rows[0])), delimiter=separator)
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue(), set(buckets)


def stored(program, text):
    """Returns the buckets after an import into a new store, or None if the file is refused."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "stock.csv").write_text(text)
        command = [program, "import", "stock.csv", "--store", "sqlite:shop.sqlite"]
        if "sku" in text:
            command += ["--column", "item=sku"]
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if result.returncode == 65 or "Unknown option '--column'" in result.stderr:
            return None
        assert result.returncode == 0, f"{program}: {result.stderr}"
        with closing(sqlite3.connect(Path(folder, "shop.sqlite"))) as store:
            return set(store.execute("SELECT item, label, night, capacity FROM bucket"))


def main(current, *releases):
    def correct_programs(seed):
        text, buckets = export(seed)
        return [program for program in (current, *releases) if stored(program, text) == buckets]

    failures = []
    totals = Counter()
    with ThreadPoolExecutor(2) as pool:
        for seed, programs in zip(SEEDS, pool.map(correct_programs, SEEDS), strict=True):
            totals.update(programs)
            if programs and current not in programs:
                failures.append(f"Seed {seed}: only {programs} stored this file correctly:\n{export(seed)[0]}")
    for program in (current, *releases):
        print(f"{Path(program).name} stored {totals[program]} of {len(SEEDS)} files correctly")
        assert totals[program] > 0, "Nothing was compared with this program."
    for wrong_sale, text in EXCEPTIONS.items():
        if stored(current, text) or not any(stored(release, text) for release in releases):
            failures.append(f"This is no longer an exception: {wrong_sale}")
    print(*failures, f"{len(SEEDS) + len(EXCEPTIONS) - len(failures)} passed, {len(failures)} failed", sep="\n")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

"""Prints random crontab lines with the instants that cronsim finds for them, for CronSimTests.

A row has the line, the zone, a start and the following instants, separated by tabs. A line that never runs has no
instants.
"""

import random
from datetime import datetime, timedelta, timezone
from itertools import islice
from zoneinfo import ZoneInfo

from cronsim import CronSim, CronSimError

# cronsim is wrong where the clocks do not change on the hour, as in Pacific/Chatham.
ZONES = ["UTC", "Europe/Berlin", "America/New_York", "America/Santiago", "Asia/Kathmandu", "Australia/Adelaide"]
MONTHS = ["jan", "Feb", "MAR", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
DAYS = ["sun", "Mon", "TUE", "wed", "thu", "fri", "sat"]
DAY = timedelta(days=1)


def item(low: int, high: int, names: list[str]) -> str:
    def spell(value: int) -> str:
        has_name = value - low < len(names)
        return names[value - low] if has_name and random.random() < 0.5 else str(value)

    first, last = (spell(value) for value in sorted(random.choices(range(low, high + 1), k=2)))
    step = random.randint(1, high)
    return random.choice([first, last, f"{first}-{last}", f"{first}-{last}/{step}", f"{first}/{step}", f"*/{step}"])


def field(low: int, high: int, names: list[str], wildcards: float) -> str:
    if random.random() < wildcards:
        return "*"
    return ",".join(item(low, high, names) for _ in range(random.choice([1, 1, 2, 3])))


def shift(time: datetime) -> float:
    """Returns the seconds by which the clocks are put forward within a day of the time."""
    before, after = (datetime.fromtimestamp(time.timestamp() + days * 86_400, time.tzinfo) for days in (-1, 1))
    return (after.replace(tzinfo=None) - before.replace(tzinfo=None) - 2 * DAY).total_seconds()


def start(zone: ZoneInfo) -> datetime:
    """Every other start is shortly before the clocks are put back."""
    time = datetime(2024, 1, 1, tzinfo=timezone.utc) + timedelta(seconds=random.randrange(30 * 365 * 86_400))
    days = [(time + DAY * count).astimezone(zone) for count in range(366 * random.randrange(2))]
    return next((day for day in days if shift(day) < 0), time.astimezone(zone))


def instants(line: str, after: datetime) -> list[datetime]:
    try:
        # From a start in a repeated hour, cronsim first returns times that have passed.
        later = (time for time in CronSim(line, after) if time.timestamp() > after.timestamp())
        return list(islice(later, 30))
    except CronSimError:
        return []


random.seed(1)
for _ in range(5000):
    fields = [(0, 59, [], 0.1), (0, 23, [], 0.2), (1, 31, [], 0.5), (1, 12, MONTHS, 0.5), (0, 7, DAYS, 0.5)]
    text = " ".join(field(*arguments) for arguments in fields)
    begin = start(ZoneInfo(random.choice(ZONES)))
    # Cron runs a skipped time at the change, and we run it later, so those days are not compared.
    row = [f"{int(time.timestamp())}{'?' if shift(time) > 0 else ''}" for time in [begin, *instants(text, begin)]]
    print(text, begin.tzinfo, *row, sep="\t")

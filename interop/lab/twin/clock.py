"""Timestamps that give both servers the same results, although they act at different moments.

Generated timestamps lie days before or after START, in the first minutes after a whole number of hours.
"""

from __future__ import annotations

import time

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
START = int(time.time() * 1000)


def comparable(timestamp: int) -> int:
    """Rounds the times that a server takes from its clock: the present, and a delete horizon a day later."""
    return next((base for base in (START, START + DAY) if 0 <= timestamp - base < DAY // 2), timestamp)


def age_limit(timestamp: int) -> int:
    """An age that a generated timestamp of the past exceeds, and that those of the next hour do not reach for 50 minutes."""
    return max(START - timestamp - 5 * MINUTE, DAY)

"""The values that real clients write: JSON events of a web shop, of about 480 bytes."""

from __future__ import annotations

import json
import random
import string
import uuid

TYPES = ("page_viewed", "product_viewed", "cart_updated", "search_submitted", "checkout_started", "order_placed")
SOURCES = ("web-storefront", "mobile-storefront", "partner-gateway")
COUNTRIES = ("US", "DE", "GB", "FR", "IN", "BR", "JP", "CA")
SYSTEMS = ("Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "X11; Linux x86_64", "Linux; Android 14; Pixel 8")


def generate(count: int) -> list[str]:
    """The same values at each call. Field names and words repeat, while ids and numbers are random."""
    draw = random.Random(0)
    words = ["".join(draw.choices(string.ascii_lowercase, k=draw.randint(3, 9))) for _ in range(500)]

    def event(number: int) -> dict[str, object]:
        return {
            "event_id": str(uuid.UUID(int=draw.getrandbits(128), version=4)),
            "type": draw.choice(TYPES),
            "source": draw.choice(SOURCES),
            "timestamp": 1_750_000_000_000 + number * 7 + draw.randrange(7),
            "user": {"id": draw.randrange(10**7), "session": f"{draw.getrandbits(64):016x}", "country": draw.choice(COUNTRIES),
                     "ip": f"10.{draw.randrange(256)}.{draw.randrange(256)}.{draw.randrange(256)}"},
            "url": f"https://shop.example.com/{'/'.join(draw.choices(words, k=2))}",
            "user_agent": f"Mozilla/5.0 ({draw.choice(SYSTEMS)}) Chrome/{draw.randint(120, 135)}.0",
            "items": [{"sku": f"SKU-{draw.randrange(10**5):05}", "name": " ".join(draw.choices(words, k=2)), "quantity": draw.randint(1, 4),
                       "price": draw.randrange(100, 20_000) / 100} for _ in range(draw.randint(1, 3))],
        }

    return [json.dumps(event(number), separators=(",", ":")) for number in range(count)]

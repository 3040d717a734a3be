"""Follows a stream of records with Chromium's EventSource until it has COUNT different values. Prints the events as JSON.

Arguments: PAGE_URL STREAM_URL COUNT SECONDS
"""

from __future__ import annotations

import os
import shutil
import sys

from playwright.sync_api import sync_playwright

FOLLOW = """([url, count, seconds]) => new Promise((resolve) => {
  const [source, values, result] = [new EventSource(url), new Set(), { records: [], connections: 0 }];
  const end = () => resolve(JSON.stringify(result));
  source.onopen = () => result.connections++;
  source.onerror = () => source.readyState === EventSource.CLOSED && end();
  source.onmessage = (event) => {
    const { partition, offset, value } = JSON.parse(event.data);
    result.records.push([partition, offset, value]);
    if (values.add(value).size === count) end();
  };
  setTimeout(end, seconds * 1000);
})"""


def main() -> None:
    page_url, stream_url, count, seconds = sys.argv[1:]
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=os.environ.get("CHROMIUM") or shutil.which("chromium")).new_page()
        page.goto(page_url)
        print(page.evaluate(FOLLOW, [stream_url, int(count), int(seconds)]))


if __name__ == "__main__":
    main()

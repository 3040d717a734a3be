// Follows a stream of records with the package eventsource until it has COUNT different values. Prints the events as JSON.
// Arguments: PAGE_URL STREAM_URL COUNT SECONDS. The first is unused, and is that of python/event_source.py.
"use strict";

const [, url, count, seconds] = process.argv.slice(2);
const installed = require("node:module").createRequire(String(process.env.PACKAGE_JSON));
/** @type {typeof globalThis.EventSource} */
const Source = installed("eventsource").EventSource;
const source = new Source(url);
const values = new Set();
/** @type {number[][]} */
const records = [];
const timer = setTimeout(end, Number(seconds) * 1000);

function end() {
  clearTimeout(timer);
  source.close();
  console.log(JSON.stringify({ records }));
}

source.onerror = () => source.readyState === Source.CLOSED && end();
source.onmessage = (event) => {
  const { partition, offset, value } = JSON.parse(event.data);
  records.push([partition, offset, value]);
  if (values.add(value).size === Number(count)) end();
};

// The test during which the acceptance tests kill `node --test`.
import { test } from "node:test";
import { waitToBeKilled } from "../support.cjs";

test("waits to be killed", waitToBeKilled);

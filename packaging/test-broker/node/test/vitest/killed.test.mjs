// The test during which the acceptance tests kill Vitest.
import { test } from "vitest";
import { waitToBeKilled } from "../support.cjs";

test("waits to be killed", waitToBeKilled);

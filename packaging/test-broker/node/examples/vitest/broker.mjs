// The global set-up.
import { globalSetup } from "ottla";

export default globalSetup({ topics: ["orders"] });

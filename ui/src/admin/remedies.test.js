import assert from "node:assert/strict";
import { test } from "node:test";
import description from "../../../internal/protocol/api/openapi.json" with { type: "json" };
import { offersAdoption, offersDoubts, offersKept, offersShorterList } from "./remedies.ts";

const codes = description.components.schemas.ProblemCode.enum;

test("rewording every problem changes no button", () => {
  for (const text of ["other words", "run weir store adopt or weir store kept, or take it with --force"]) {
    const offering = (offers) =>
      codes.filter((code) => offers({ problems: [{ code, text }], warnings: [text] })).sort();
    assert.deepEqual(offering(offersAdoption), [
      "database_foreign",
      "former_state_found",
      "peer_store_foreign",
      "records_damaged",
      "store_not_adopted",
    ]);
    assert.deepEqual(offering(offersKept), ["records_recovered", "subscribers_kept"]);
    const shorter = codes.filter((code) => offersShorterList({ problem: text, problem_code: code }));
    assert.deepEqual(shorter, ["source_shrunk"]);
    const doubted = codes.filter((code) => offersDoubts({ problem: text, problem_code: code }));
    assert.deepEqual(doubted, ["source_ambiguous"]);
  }
});

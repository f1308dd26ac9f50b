// What the forms on the page would lose if they were closed.
import { ask } from "./api";

/** Each form that is shown has a function here, which tells whether it has changes that are not saved. */
export const forms = new Map<HTMLFormElement, () => boolean>();

export const hasUnsaved = (within: Node = document) =>
  [...forms].some(([form, isEdited]) => within.contains(form) && isEdited());

/** The saves that are under way. */
export const saves = new Set<Promise<void>>();

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const leaving = {
  title: "Leave without saving?",
  text: "A form here has changes that are not saved.",
  verb: "Discard my changes",
  danger: true,
};

/** mayLeave asks the operator if something is still unsaved once those have ended, or have taken too long. */
export async function mayLeave(within?: Node) {
  await Promise.race([Promise.all(saves), pause(5000)]);
  await pause(0); // their forms are rendered
  return !hasUnsaved(within) || ask(leaving);
}

addEventListener("beforeunload", (event) => {
  if (hasUnsaved()) event.preventDefault();
});

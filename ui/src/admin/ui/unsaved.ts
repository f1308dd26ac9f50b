// What the forms on the page would lose if they were closed.

/** Each form that is shown has a function here, which tells whether it has changes that are not saved. */
export const forms = new Set<() => boolean>();

export const hasUnsaved = () => [...forms].some((isEdited) => isEdited());

/** The saves that are under way. */
export const saves = new Set<Promise<void>>();

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** staysUnsaved is hasUnsaved once those have ended, or have taken too long. */
export async function staysUnsaved() {
  await Promise.race([Promise.all(saves), pause(5000)]);
  await pause(0); // their forms are rendered
  return hasUnsaved();
}

addEventListener("beforeunload", (event) => {
  if (hasUnsaved()) event.preventDefault();
});

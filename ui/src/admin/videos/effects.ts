import { type Edit, itemsIn } from "../ui";

/** listingEffects says whom an edit of a channel, a video or a series lets in or shuts out. */
export function listingEffects<T>({ was, value, flag, text }: Edit<T>) {
  const kept = itemsIn(value("tags").toLowerCase());
  const left = itemsIn(was("tags")).filter((group) => !kept.includes(group.toLowerCase()));
  return [
    flag("adult") === false && "It is no longer only for adults.",
    text("age_rating") !== undefined &&
      !!was("age_rating") &&
      `It loses the age rating ${was("age_rating")}, which decides whether children may watch it.`,
    left.length > 0 &&
      `It leaves the ${left.length > 1 ? "groups" : "group"} “${left.join("”, “")}”, and any package that has it only by that.`,
    text("series") !== undefined &&
      !!was("series") &&
      `It leaves the series ${was("series")}, and any package that has it only by that.`,
  ];
}

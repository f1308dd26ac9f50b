/** Returns the relative luminance of WCAG 2. */
function luminance(rgb: number[]): number {
  const [r = 0, g = 0, b = 0] = rgb.map((c) => (c <= 10 ? c / 3294.6 : ((c / 255 + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

/** Below this luminance, a colour has a contrast of less than 3 with the page. */
const darkest = 0.115;
/** At this luminance, black and white text have the same contrast, which is 4.58. */
const middle = 0.179;

/** Returns the theme's variables for the operator's colour. One that the dark page would hide is made lighter. */
export function accentOf(colour = ""): Record<string, string> {
  if (!/^#[\da-f]{6}$/i.test(colour)) return {};
  let rgb = [1, 3, 5].map((at) => Number.parseInt(colour.slice(at, at + 2), 16));
  while (luminance(rgb) < darkest) rgb = rgb.map((c) => Math.min(255, Math.round(c * 1.05 + 2)));
  return { "--accent": `rgb(${rgb})`, "--on-accent": luminance(rgb) > middle ? "#000" : "#fff" };
}

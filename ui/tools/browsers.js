/** The oldest browsers that run the viewers' app. Televisions of 2021 have this Chromium. */
export const oldest = { chrome: 79, safari: 14 };

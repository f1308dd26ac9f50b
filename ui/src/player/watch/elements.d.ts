import "preact";

declare module "preact" {
  namespace JSX {
    interface IntrinsicElements {
      [element: `media-${string}`]: Record<string, unknown>;
      "weir-video": Record<string, unknown>;
    }
  }
}

// One video element plays title after title, which keeps fullscreen, picture in picture and the permission for sound.

/** Collects the listeners and timers that end together, such as those of one title. */
export class Lifetime {
  ended = false;
  readonly #cleanups: (() => void)[] = [];

  atEnd(cleanup: () => void) {
    this.#cleanups.push(cleanup);
  }

  on(target: EventTarget, type: string, listener: () => void, options?: { once: boolean }) {
    target.addEventListener(type, listener, options);
    this.atEnd(() => target.removeEventListener(type, listener));
  }

  every(ms: number, action: () => void) {
    const timer = setInterval(action, ms);
    this.atEnd(() => clearInterval(timer));
  }

  /** Runs the cleanups, the latest first. */
  readonly end = () => {
    this.ended = true;
    for (const cleanup of this.#cleanups.splice(0).reverse()) cleanup();
  };
}

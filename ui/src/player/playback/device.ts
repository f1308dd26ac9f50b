// Measures how long a busy device keeps the page waiting, so that the player does not blame the connection for it.

const now = () => performance.now() / 1000;

/** The seconds between two ticks of the timer, and by how many a tick may be late on an idle device. */
const period = 0.1;
const jitter = 0.01;
/** How many delays are kept. They cover ten seconds or more. */
const kept = 100;

export class Device {
  readonly #timer = setInterval(() => this.#tick(), 1000 * period);
  #ticked = now();
  #wasHidden = document.hidden;
  #delays: { ended: number; seconds: number }[] = [];

  /** Returns the sum of the delays that have ended within the last so many seconds. */
  delayWithin(seconds: number): number {
    const since = now() - seconds;
    // After a delay, the caller may run before the timer does.
    return this.#delays.reduce((sum, delay) => (delay.ended > since ? sum + delay.seconds : sum), this.#overdue());
  }

  release() {
    clearInterval(this.#timer);
  }

  /** The seconds by which the next tick is late. A browser slows down the timers of a hidden page on purpose. */
  #overdue() {
    const late = now() - this.#ticked - period;
    return late > jitter && !this.#wasHidden && !document.hidden ? late : 0;
  }

  #tick() {
    const seconds = this.#overdue();
    this.#ticked = now();
    this.#wasHidden = document.hidden;
    if (seconds) this.#delays = [...this.#delays, { ended: this.#ticked, seconds }].slice(-kept);
  }
}

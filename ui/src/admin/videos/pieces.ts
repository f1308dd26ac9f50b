// How many bytes each request of an upload has. A proxy may limit bodies, and does not say to what.

/** nginx takes this much unless it is told otherwise. */
const first = 1 << 20;
const smallest = 16 << 10;
const largest = 64 << 20;

/** Pieces start small and double, since a browser learns of a refusal only when it has sent the whole body. */
export class Pieces {
  size = first;
  #most = largest;

  /** arrived notes that the node has received a piece. */
  arrived(bytes: number) {
    if (bytes >= this.size) this.size = Math.min(2 * this.size, this.#most);
  }

  /** refused notes that a proxy has responded to a piece with 413, and tells whether a smaller one is worth a try. */
  refused(bytes: number) {
    this.failed(bytes);
    this.#most = this.size;
    return bytes > smallest;
  }

  /** failed notes that a piece was lost. Some proxies close the connection rather than refuse a body. */
  failed(bytes: number) {
    this.size = Math.max(smallest, Math.floor(bytes / 2));
  }
}

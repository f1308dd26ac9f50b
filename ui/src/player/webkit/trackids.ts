// A ladder's renditions may number their tracks differently, which Media Source allows. WebKit with GStreamer, as in
// GNOME Web and in set-top boxes, fails at the first init segment with other IDs, and so at each change of quality.

/** The boxes on the way to those that name a track. */
const containers = ["moov", "trak", "mvex", "moof", "traf"];

/** Calls `found` with the offset of each track_ID in fragmented MP4 (ISO/IEC 14496-12), and the type of its box. */
function findIDs(data: DataView, from: number, to: number, found: (offset: number, box: string) => void) {
  for (let at = from; at + 16 <= to;) {
    const size = data.getUint32(at);
    const box = String.fromCharCode(...new Uint8Array(data.buffer, data.byteOffset + at + 4, 4));
    if (size < 8 || at + size > to) return;
    if (containers.includes(box)) findIDs(data, at + 8, at + size, found);
    if (size >= 16 && (box === "trex" || box === "tfhd")) found(at + 12, box);
    // Two times come first, which have 64 bits in version 1.
    if (size >= 32 && box === "tkhd") found(at + (data.getUint8(at + 8) ? 28 : 20), box);
    at += size;
  }
}

/** Gives the tracks of all that one SourceBuffer receives the IDs of its first init segment, by their order. */
export class TrackIDs {
  #first: number[] = [];
  #present: number[] = [];

  /** Returns the bytes to append. They are a copy if they differ, since the engines keep init segments. */
  renumber(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
    const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const offsets: number[] = [];
    const declared: number[] = [];
    findIDs(data, 0, bytes.length, (offset, box) => {
      offsets.push(offset);
      if (box === "tkhd") declared.push(data.getUint32(offset));
    });
    if (declared.length) this.#present = declared;
    if (this.#first.length !== this.#present.length) this.#first = this.#present;
    // Tracks that have only changed their order keep their IDs.
    if (this.#present.every((id) => this.#first.includes(id))) return bytes;

    const copy = bytes.slice();
    for (const offset of offsets) {
      const id = data.getUint32(offset);
      new DataView(copy.buffer).setUint32(offset, this.#first[this.#present.indexOf(id)] ?? id);
    }
    return copy;
  }
}

/** Has each SourceBuffer keep its IDs, whichever engine fills it. */
export function keepTrackIDs() {
  if (!("SourceBuffer" in window)) return;
  const { appendBuffer } = SourceBuffer.prototype;
  const buffers = new WeakMap<SourceBuffer, TrackIDs>();
  SourceBuffer.prototype.appendBuffer = function (data) {
    const ids = buffers.get(this) ?? new TrackIDs();
    buffers.set(this, ids);
    const bytes =
      "buffer" in data ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength) : new Uint8Array(data);
    appendBuffer.call(this, ids.renumber(bytes));
  };
}

// What the libraries need, and Chromium 79 or Safari 14 lacks. main.js begins with this.

// media-tracks refers from a track to its element. Both become garbage together, so a strong reference does no harm.
if (!("WeakRef" in window)) {
  class StrongRef {
    readonly target: object;

    constructor(target: object) {
      this.target = target;
    }

    deref() {
      return this.target;
    }
  }
  Object.assign(window, { WeakRef: StrongRef });
}

/** Media Chrome's menus use these. */
const ofElements: PropertyDescriptorMap = {
  role: {
    get(this: Element) {
      return this.getAttribute("role");
    },
    set(this: Element, role: string) {
      this.setAttribute("role", role);
    },
  },
  replaceChildren: {
    value(this: Element, ...children: Node[]) {
      this.textContent = "";
      this.append(...children);
    },
  },
};
for (const [name, descriptor] of Object.entries(ofElements)) {
  if (!(name in Element.prototype)) Object.defineProperty(Element.prototype, name, descriptor);
}

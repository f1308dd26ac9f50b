import type { ComponentChildren } from "preact";
import { Icon } from "../../../design/icons.tsx";
import { rightToLeft, t } from "../../texts/texts.ts";

export type PanelName = "channels" | "episodes" | "about";

interface Props {
  heading: string;
  close(): void;
  /** Goes to the next or the previous group, if there are several. */
  turn?(step: 1 | -1): void;
  children: ComponentChildren;
}

/** Lies over one side of the picture, which plays on. */
export function Panel({ heading, close, turn, children }: Props) {
  return (
    <>
      <div class="side-shade" aria-hidden="true" onClick={close} />
      <section class="side-panel" aria-label={heading} {...{ noautohide: "" }}>
        <header>
          {turn && (
            <button type="button" class="round turn-back" aria-label={t("screen.previous")} onClick={() => turn(-1)}>
              <Icon name={rightToLeft ? "right" : "left"} />
            </button>
          )}
          <h2>{heading}</h2>
          {turn && (
            <button type="button" class="round turn-on" aria-label={t("screen.next")} onClick={() => turn(1)}>
              <Icon name={rightToLeft ? "left" : "right"} />
            </button>
          )}
          <button type="button" class="round shut" aria-label={t("screen.close")} onClick={close}>
            <Icon name="close" />
          </button>
        </header>
        <div>{children}</div>
      </section>
    </>
  );
}

import { type ComponentChildren, createPortal } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon, type IconName } from "../../design/icons";
import { asError } from "./api";
import { Form, isRepeated, type Submit } from "./form";
import { readOnly } from "./node";
import { toast } from "./toast";
import { hasUnsaved, mayLeave } from "./unsaved";

/**
 * Dialog is open while it is rendered. Escape and its close button call onClose, and ask first if that would drop what
 * was typed. Without onClose it cannot be closed.
 */
export function Dialog(props: { title: string; onClose?: () => void; wide?: boolean; children: ComponentChildren }) {
  const id = useId();
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    if (!dialog?.querySelector("[autofocus]")) dialog?.querySelector<HTMLElement>(firstControl)?.focus();
    return () => dialog?.close(); // returns the focus to what opened it
  }, []);
  async function dismiss() {
    const dialog = ref.current;
    if (!dialog?.isConnected) return;
    const isTyped = hasUnsaved(dialog);
    if (!dialog.open && (isTyped || !props.onClose)) dialog.showModal();
    if (props.onClose && (!isTyped || (await mayLeave(dialog)))) props.onClose();
  }
  // The browser would close the dialog before the question, and then both of them at once.
  function onKeyDown(e: KeyboardEvent) {
    if (e.key !== "Escape" || e.isComposing) return;
    e.preventDefault();
    e.stopPropagation();
    dismiss();
  }
  return createPortal(
    <dialog
      ref={ref}
      class={props.wide ? "wide" : undefined}
      aria-labelledby={id}
      onKeyDown={onKeyDown}
      onClose={dismiss}
    >
      <div class="stack">
        <header class="row">
          <h2 id={id}>{props.title}</h2>
          {props.onClose && (
            <button type="button" class="quiet" aria-label="Close" onClick={dismiss}>
              <Icon name="close" />
            </button>
          )}
        </header>
        {props.children}
      </div>
    </dialog>,
    document.body,
  );
}

const firstControl = "form :is(input, select, textarea, button):enabled";

type ButtonProps = { icon?: IconName; kind?: "primary" | "danger" | "quiet"; disabled?: boolean };

/**
 * ChangeButton starts a change, and is disabled for a read-only token. Where onClick returns a promise, the text of
 * its result or of its error becomes a toast.
 */
export function ChangeButton(props: ButtonProps & { onClick: () => unknown; children: ComponentChildren }) {
  const [busy, setBusy] = useState(false);
  async function click(event: MouseEvent) {
    if (busy || isRepeated(event)) return;
    setBusy(true);
    try {
      const done = await props.onClick();
      if (typeof done === "string") toast(done);
    } catch (e) {
      toast(asError(e).message, "bad");
    }
    setBusy(false);
  }
  return (
    <button
      type="button"
      class={props.kind}
      disabled={props.disabled || readOnly.value}
      title={readOnly.value ? "You can only read here." : undefined}
      aria-disabled={busy}
      onClick={click}
    >
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </button>
  );
}

export type ActionProps = ButtonProps & { label: ComponentChildren; title: string; wide?: boolean };

/** Opener is a button with `label` that opens a dialog. */
export function Opener(props: ActionProps & { children: (close: () => void) => ComponentChildren }) {
  const [open, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <>
      <ChangeButton icon={props.icon} kind={props.kind} disabled={props.disabled} onClick={() => setOpen(true)}>
        {props.label}
      </ChangeButton>
      {open && (
        <Dialog title={props.title} wide={props.wide} onClose={close}>
          {props.children(close)}
        </Dialog>
      )}
    </>
  );
}

/**
 * Action is an Opener whose dialog has a form of its children, or only asks to confirm. The form's value "version" is
 * what `version` was when it opened.
 */
export function Action(
  props: ActionProps & {
    verb: string;
    danger?: boolean;
    version?: string;
    submit: Submit;
    children?: ComponentChildren;
  },
) {
  return (
    <Opener {...props}>
      {(close) => (
        <Form verb={props.verb} danger={props.danger} submit={props.submit} onDone={close} onCancel={close}>
          {props.children}
          {props.version && <Version of={props.version} />}
        </Form>
      )}
    </Opener>
  );
}

function Version({ of }: { of: string }) {
  const [version] = useState(of);
  return <input type="hidden" name="version" value={version} />;
}

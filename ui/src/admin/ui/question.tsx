import { question } from "./api";
import { Dialog } from "./dialog";
import { Form } from "./form";

/** Question asks whether a change may delete media, for whichever form has sent it. */
export function Question() {
  const asked = question.value;
  if (!asked) return null;
  const no = () => asked.answer(false);
  return (
    <Dialog title="Delete catch-up?" onClose={no}>
      <Form verb="Delete catch-up" danger submit={async () => asked.answer(true)} onCancel={no}>
        <p>{asked.text}</p>
      </Form>
    </Dialog>
  );
}

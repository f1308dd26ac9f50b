import { question } from "./api";
import { Dialog } from "./dialog";
import { Form } from "./form";

/** Question asks whether a change may delete media or turn a watermark on, for whichever form has sent it. */
export function Question() {
  const asked = question.value;
  if (!asked) return null;
  const no = () => asked.answer(false);
  const verb = asked.deletes ? "Delete catch-up" : "Turn the watermark on";
  return (
    <Dialog title={`${verb}?`} onClose={no}>
      <Form verb={verb} danger={asked.deletes} submit={async () => asked.answer(true)} onCancel={no}>
        <p>{asked.text}</p>
      </Form>
    </Dialog>
  );
}

import { question } from "./api";
import { Dialog } from "./dialog";
import { Form } from "./form";

/** Question asks what no single form asks: whether a change may delete media, or a link may drop what was typed. */
export function Question() {
  const asked = question.value;
  if (!asked) return null;
  const no = () => asked.answer(false);
  return (
    <Dialog title={asked.title} onClose={no}>
      <Form verb={asked.verb} danger={asked.danger} submit={async () => asked.answer(true)} onCancel={no}>
        <p>{asked.text}</p>
      </Form>
    </Dialog>
  );
}

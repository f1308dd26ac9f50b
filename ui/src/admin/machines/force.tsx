import { useState } from "preact/hooks";
import { ApiError, Field } from "../ui";

/**
 * useForce has a checkbox named force, which appears only after the node has refused a change for `reason`, and so has
 * said what it would cost. Pass the request's error to `offer`.
 */
export function useForce(reason: string, label: string) {
  const [refused, setRefused] = useState(false);
  return {
    field: refused && <Field label={label} name="force" type="checkbox" />,
    offer(error: unknown): never {
      setRefused(error instanceof ApiError && error.reason === reason);
      throw error;
    },
  };
}

// What a partner's list may do only if the operator allows it.
import { Field, type Submit } from "../ui";

export function TrustFields() {
  return (
    <>
      <Field
        label="Allow private addresses"
        name="allow_private"
        type="checkbox"
        hint="Its streams and its EPG may then be anywhere in your network, or multicast."
      />
      <Field
        label="Follow moves between packages"
        name="follow_groups"
        type="checkbox"
        hint="The partner's groups then decide which packages have a channel, without a question."
      />
      <Field
        label="Accept any certificate"
        name="unverified"
        type="checkbox"
        hint="Another server can then pose as the partner's, and receive your password."
      />
    </>
  );
}

/** trustOf returns what the form allows, and leaves out the rest. */
export const trustOf = (value: Parameters<Submit>[0]) => ({
  ...(value("allow_private") ? { allow_private: true } : {}),
  ...(value("follow_groups") ? { follow_groups: true } : {}),
  ...(value("unverified") ? { verify_tls: false } : {}),
});

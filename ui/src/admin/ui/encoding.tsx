// The encoding of a list, an EPG or subtitles that are not UTF-8.
import type { Schema } from "./api";
import { Field } from "./form";

const common = [
  ...[1250, 1251, 1252, 1253, 1254, 1255, 1256, 1257, 1258, 874].map((page) => `windows-${page}`),
  ...["iso-8859-2", "koi8-r", "gbk", "big5", "shift_jis", "euc-kr", "utf-8", "utf-16le"],
];

export const EncodingField = () => (
  <Field
    label="Encoding"
    name="encoding"
    suggestions={common}
    hint="For the lines that are not UTF-8, such as windows-1251. Without one, weir guesses it and tells you."
  />
);

/** guessText returns a sentence about an encoding that weir has guessed. */
export const guessText = ({ encoding, line }: Schema<"Guess">) =>
  `Line ${line} is not UTF-8, and weir assumes ${encoding} ${encoding === "utf-8" ? "with damaged bytes" : "for all such lines"}.`;

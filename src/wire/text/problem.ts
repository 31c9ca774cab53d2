// The error of all readers of text.

/** A mistake at the current position of a reader. The caller adds the file and the line. */
export class TextProblem extends Error {
  /** How options of `timbala import` mend it. Empty if they don't. Senders over HTTP have no such options. */
  readonly advice: string;

  constructor(message: string, advice = '') {
    super(message);
    this.advice = advice;
  }
}

const shownCharactersMax = 100;

/** A text of the file for a message. It may have millions of characters. */
export const shortened = (text: string): string =>
  text.length > shownCharactersMax ? `${text.slice(0, shownCharactersMax)}…` : text;

export const inQuotes = (text: string): string => JSON.stringify(shortened(text));

/** For a last line that has no line end and seems to lack more. */
export const cutOff = (sign: string): TextProblem =>
  new TextProblem(`the text seems to be cut off: ${sign}, and no line end follows. If it is complete, add a line end`);

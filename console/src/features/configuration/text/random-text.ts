// Seeded contents and edits for the tests of this folder.

export class RandomText {
  constructor(private state: number) {}

  below(limit: number): number {
    this.state = (Math.imul(this.state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * limit);
  }

  /** Few different lines, so that they repeat, with all kinds of line ends. */
  content(): string {
    const pieces = ['a', 'b: 1', '😀', '\n', '\n', '\r\n', '\r'];
    const body = Array.from({ length: this.below(30) }, () => pieces[this.below(pieces.length)]).join('');
    return this.below(4) === 0 ? `\uFEFF${body}` : body;
  }
}

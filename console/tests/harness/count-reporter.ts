// Prints the last line of a run, which scripts/test.sh reads.
import type { FullConfig, FullResult, Reporter, Suite } from '@playwright/test/reporter';

export default class CountReporter implements Reporter {
  private suite: Suite | undefined;
  private succeeded = false;

  onBegin(_: FullConfig, suite: Suite): void {
    this.suite = suite;
  }

  onEnd(result: FullResult): void {
    this.succeeded = result.status === 'passed';
  }

  async onExit(): Promise<void> {
    const tests = this.suite?.allTests() ?? [];
    const passed = tests.filter((test) => test.outcome() === 'expected').length;
    const failed = Math.max(tests.length - passed, this.succeeded ? 0 : 1);
    process.stdout.write(`console: ${passed} passed, ${failed} failed\n`);
  }
}

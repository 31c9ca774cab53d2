// `timbala compare --prometheus`: runs a proof (src/proof), and prints its findings and its verdict.
import { count, durationText, hourMs, minuteText, retentionText, TimbalaError, timeText } from '../base/index.ts';
import {
  Findings,
  HistoryProof,
  type Interval,
  type ProofFinding,
  proveLive,
  rangeOf,
  ProofSides,
  watchedMs,
} from '../proof/index.ts';
import type { PrometheusCompareAction } from './backup-arguments.ts';
import { Progress, type ProgressPorts } from './progress.ts';

export interface ProofPorts extends ProgressPorts {
  readonly print: (text: string) => void;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
}

const findingsShownUsual = 20;

const spanText = ({ startMs, endMs }: Interval): string => `${minuteText(startMs)} to ${minuteText(endMs)}`;

/** Throws SAMPLES_DIFFER or COMPARE_INCOMPLETE after it has printed the verdict. */
export async function compareWithPrometheus(command: PrometheusCompareAction, ports: ProofPorts): Promise<void> {
  const run = new ProofRun(command, await ProofSides.open(command, ports.signal), ports);
  await (command.isLive ? run.live() : run.history());
  const { differences, isEqual } = run.findings;
  if (differences.size > 0)
    throw new TimbalaError('SAMPLES_DIFFER', 'see above. docs/operating/comparing.md explains the usual causes');
  if (!isEqual) throw new TimbalaError('COMPARE_INCOMPLETE', 'see above. This is no proof, so keep the old store');
}

class ProofRun {
  readonly findings: Findings;
  readonly #command: PrometheusCompareAction;
  readonly #sides: ProofSides;
  readonly #ports: ProofPorts;
  readonly #progress: Progress;
  #findingsCount = 0;

  constructor(command: PrometheusCompareAction, sides: ProofSides, ports: ProofPorts) {
    this.#command = command;
    this.#sides = sides;
    this.#ports = ports;
    this.#progress = new Progress(ports);
    this.findings = new Findings(ports.signal, (finding) => this.#printFinding(finding));
  }

  async history(): Promise<void> {
    const { clock } = this.#ports;
    const { retentionMs } = this.#sides;
    const proof = new HistoryProof(this.#sides, this.findings, rangeOf(this.#command, clock.nowMs(), retentionMs));
    const { range } = proof;
    const beganMs = clock.monotonicMs();
    let isFirstHourDone = false;
    await proof.run((fraction) => {
      this.#progress.show({ fraction, what: minuteText(proof.finishedFromMs) });
      if (isFirstHourDone || range.endMs - proof.finishedFromMs < hourMs) return;
      isFirstHourDone = true;
      if (fraction === 1 || this.findings.metrics.size === 0) return;
      const left = durationText((clock.monotonicMs() - beganMs) * (1 / fraction - 1));
      this.#print(`The newest hour: ${this.#verdict('every series')}. The rest may take up to ${left}.`);
    });
    const finished = { startMs: proof.finishedFromMs, endMs: range.endMs };
    this.#printVerdict(`${this.#verdict('every series')}, ${spanText(finished)}.`);
    if (proof.downsampled) this.#print(`  ${spanText(proof.downsampled)} is downsampled: minimum and maximum.`);
    if (this.findings.earlyEnd !== undefined) this.#print(`To go on, pass --end=${timeText(finished.startMs)}.`);
    else if (!Number.isFinite(this.#command.startMs))
      this.#print(`Not asked: time before ${minuteText(range.startMs)}. Add --start.`);
    if (this.findings.differences.size > 0 && range.startMs < clock.nowMs() - retentionMs)
      this.#print(`The range begins before Timbala's --retention of ${retentionText(retentionMs)}.`);
    if (proof.lacksOnlyNewest)
      this.#print(
        'Only the newest hours differ. A server that scrapes on has samples that no import has seen, ' +
          'so import again, and pass --end with a time ten minutes before that import.',
      );
  }

  async live(): Promise<void> {
    this.#ports.tell(`Waiting ${durationText(watchedMs)} for new samples.\n`);
    const rulesCount = await proveLive(this.#sides, this.findings, this.#ports, (fraction) =>
      this.#progress.show({ fraction }),
    );
    const rules = this.findings.isEqual && rulesCount > 0 ? `, and ${count(rulesCount, 'healthy rule')}` : '';
    this.#printVerdict(`${this.#verdict('new samples in every series')}${rules}.`);
    const noRules = rulesCount === 0 ? '; rules, because the server lists no healthy one' : '';
    this.#print(`Not asked: series with less than one sample a minute${noRules}.`);
  }

  #verdict(equal: string): string {
    const { metrics, differences, failures, isEqual } = this.findings;
    const { selector } = this.#command;
    const all = `${count(metrics.size, 'metric')}${selector === undefined ? '' : ` in ${selector}`}`;
    if (isEqual) return `Equal: ${equal} of ${all}`;
    const differingCount = metrics.intersection(differences).size;
    const rulesCount = differences.size - differingCount;
    if (differences.size > 0)
      return `Different: ${rulesCount > 0 ? `${count(rulesCount, 'rule')} and ` : ''}${differingCount.toLocaleString('en')} of ${all}`;
    if (metrics.size + failures.size === 0 && this.findings.earlyEnd === undefined)
      return `Not compared: the server has no samples${selector === undefined ? '' : ` of ${selector}`}`;
    return `Not fully compared: no difference in ${all}`;
  }

  #printVerdict(verdict: string): void {
    const hiddenCount = this.#command.namesAll ? 0 : this.#findingsCount - findingsShownUsual;
    if (hiddenCount > 0) this.#print(`And ${hiddenCount.toLocaleString('en')} more, which --series lists.`);
    this.#print(verdict);
    const { earlyEnd } = this.findings;
    if (earlyEnd !== undefined) this.#print(`The comparison has ended early, because ${earlyEnd}.`);
  }

  #printFinding({ subject, timeMs, what, isDifference }: ProofFinding): void {
    if (++this.#findingsCount > findingsShownUsual && !this.#command.namesAll) return;
    const time = timeMs === undefined ? '' : `, ${timeText(timeMs)}`;
    this.#print(`${subject}${time}: ${isDifference ? '' : 'not compared: '}${what}`);
  }

  #print(line: string): void {
    this.#progress.end();
    // Control characters in labels and errors would be commands to a terminal.
    this.#ports.print(`${line.replaceAll(/\p{Cc}/gu, ' ')}\n`);
  }
}

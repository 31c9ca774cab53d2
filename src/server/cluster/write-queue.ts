// The write path of a cluster member: the ingester decodes a body, the coordinator sends its samples to their owners,
// and the client gets its answer when a quorum has them on disk. Writes of clients wait for admission; the node's own do not.
import type { WriteBody, WriteResult } from '../../api/index.ts';
import { codeOf, errorFields, reportIfBug, type Span } from '../../base/index.ts';
import { defaultTenant } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { AgeFindings } from '../../storage/index.ts';
import type { SettingOrigins } from '../common/setting-notes.ts';
import { BodyQueue, isOwn } from '../write/body-queue.ts';
import type { ClusterMember } from './member.ts';
import type { WriteAdmission } from './write-admission.ts';

export class ClusterWriteQueue extends BodyQueue {
  readonly #joinedMember: () => ClusterMember;
  readonly #admission: WriteAdmission;

  /** `joinedMember` throws CLUSTER_NOT_JOINED while the node starts. */
  constructor(clock: Clock, joinedMember: () => ClusterMember, admission: WriteAdmission, settings: SettingOrigins) {
    super(clock, settings);
    this.#joinedMember = joinedMember;
    this.#admission = admission;
  }

  protected async store(body: WriteBody, span?: Span): Promise<WriteResult> {
    let age: AgeFindings | undefined;
    try {
      const member = this.#joinedMember();
      const write = (onDecoded?: () => void) =>
        member.write(body, span, (decoded) => {
          ({ age } = decoded);
          onDecoded?.();
        });
      const { samplesCount, oldestMs, newestMs, rejections, written } = await (isOwn(body.sender)
        ? write()
        : this.#admission.run(body.tenant ?? defaultTenant, write));
      // Only the owners know which samples they had already, and the coordinator does not ask them.
      return { outcome: { samplesCount, duplicatesCount: 0, oldestMs, newestMs, rejections, written, age } };
    } catch (error) {
      reportIfBug(error);
      // An owner may have stored the samples although there is no quorum, and repair would then spread them.
      if (age?.past) this.onPast(body, age.past);
      return { errorCode: codeOf(error), fields: errorFields(error) };
    }
  }
}

// The write path of a cluster member: the ingester decodes a body, the coordinator sends its samples to their owners,
// and the client gets its answer when a quorum has them on disk.
import type { WriteBody, WriteResult } from '../../api/index.ts';
import { codeOf, errorMessage, reportIfBug, type Span } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { SettingOrigins } from '../setting-notes.ts';
import { BodyQueue } from '../write/body-queue.ts';
import type { ClusterMember } from './member.ts';

export class ClusterWriteQueue extends BodyQueue {
  readonly #joinedMember: () => ClusterMember;

  /** `joinedMember` throws CLUSTER_NOT_JOINED while the node starts. */
  constructor(clock: Clock, joinedMember: () => ClusterMember, settings: SettingOrigins) {
    super(clock, settings);
    this.#joinedMember = joinedMember;
  }

  protected async store(
    { buffer, lengthBytes, version, tenant, sender }: WriteBody,
    span?: Span,
  ): Promise<WriteResult> {
    try {
      const body = new Uint8Array(buffer, 0, lengthBytes);
      const { samplesCount, rejections, written } = await this.#joinedMember().write(
        body,
        span,
        version,
        tenant,
        sender,
      );
      // Only the owners know which samples they had already, and the coordinator does not ask them.
      return { outcome: { samplesCount, duplicatesCount: 0, rejections, written } };
    } catch (error) {
      reportIfBug(error);
      const errorCode = codeOf(error);
      return { errorCode, errorMessage: errorMessage(error) };
    }
  }
}

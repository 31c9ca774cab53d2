// The node's side of the credential of local admins: the file with the secret, and the route by which a command finds it.
// src/access/local-credential.ts argues why this is safe.
import { dataDirectoryPath, type Gate, localSecretBytes, localSecretName } from '../../access/index.ts';
import { textAnswer } from '../../api/index.ts';
import { errorMessage, hasCode } from '../../base/index.ts';
import type { Disk, HttpHandler, Log, Random } from '../../ports/index.ts';
import type { Origins } from '../common/origins.ts';
import { type NodeRoute, route } from '../common/route.ts';

interface LocalAdminPorts {
  readonly disk: Disk;
  readonly random: Random;
  readonly log: Log;
}

function writeTo(disk: Disk, name: string, secret: Uint8Array): void {
  using file = disk.open(name, disk.exists(name) ? 'write' : 'create', true);
  file.write(secret, 0);
}

/** Prefers a new file, because the old one may have got wider permissions, or be a hard link into a copy of the directory. */
function store(disk: Disk, secret: Uint8Array): void {
  const newName = `${localSecretName}.new`;
  try {
    writeTo(disk, newName, secret);
    disk.rename(newName, localSecretName);
  } catch (error) {
    if (!hasCode(error, 'DISK_FULL')) throw error;
    // A write in place needs no free space, so an admin can still clean up a full disk.
    writeTo(disk, localSecretName, secret);
  }
}

export class LocalAdmins {
  readonly route: NodeRoute;
  readonly #gate: Gate;
  readonly #ports: LocalAdminPorts;

  /** `directory`: the absolute path of the data directory. */
  constructor(gate: Gate, ports: LocalAdminPorts, origins: Origins, directory: string) {
    this.#gate = gate;
    this.#ports = ports;
    const tell: HttpHandler = async (request) =>
      gate.hasLocalAdmins && origins.anonymousRefusal(request) === undefined
        ? { ...textAnswer(200, ''), body: directory }
        : textAnswer(404, 'this node has no local admins');
    this.route = route('public', `GET ${dataDirectoryPath}`, '', tell, { tenancy: 'none' });
  }

  /** Call it once the node listens. The secret ends with the process, so it needs no sync. */
  writeSecret(): void {
    const { disk, random, log } = this.#ports;
    if (!this.#gate.hasLocalAdmins) return;
    const secret = new Uint8Array(localSecretBytes);
    random.fill(secret);
    try {
      store(disk, secret);
      this.#gate.setLocalSecret(secret);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) throw error;
      const remedy = 'commands are no admins until you free some space, and restart the node';
      log.warn('admin-secret-not-written', { reason: errorMessage(error), remedy });
    }
  }
}

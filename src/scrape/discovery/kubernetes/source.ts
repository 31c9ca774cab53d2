// One entry of `kubernetes_sd_configs`: watches the objects that its role needs, and makes targets of them. After a change, only the
// targets of those objects are made again that depend on it.
import { secondMs, type Steps } from '../../../base/index.ts';
import type { Labels } from '../../../model/index.ts';
import { sleep } from '../../../ports/index.ts';
import type { KubernetesSettings } from '../../settings/index.ts';
import type { SourcePorts, TargetSource } from '../source.ts';
import { type KubernetesObject, objectKey, type ObjectKind, objectKinds } from './objects.ts';
import { type RelatedObjects, targetsOfObject } from './roles.ts';
import type { ObjectWatch, ObjectWatches } from './watches.ts';

/** A rollout changes many objects in a row. */
const gatherMs = secondMs;

interface Made {
  readonly targets: readonly Labels[];
  /** Each tells whether an object that was looked up is still the same. */
  readonly checks: readonly (() => boolean)[];
}

function kindsOf({ role, attach_metadata: attached, selectors }: KubernetesSettings): Set<ObjectKind> {
  const isEndpoint = role.startsWith('endpoint');
  const hasPods = isEndpoint || role === 'pod';
  const needs = {
    pod: isEndpoint,
    service: isEndpoint,
    node: hasPods && (attached?.node || selectors.some((each) => each.role === 'node')),
    namespace: role !== 'node' && attached?.namespace,
    replicaset: hasPods && attached?.deployment,
    job: hasPods && attached?.cronjob,
  };
  return new Set([role, ...(Object.keys(needs) as (keyof typeof needs)[]).filter((kind) => needs[kind])]);
}

export class KubernetesSource implements TargetSource {
  found: readonly Labels[] | undefined;
  readonly stop: () => void;
  readonly #given: KubernetesSettings;
  readonly #ports: SourcePorts;
  readonly #watches: readonly ObjectWatch[];
  readonly #made = new WeakMap<KubernetesObject, Made>();
  #updated: Promise<void> = Promise.resolve();
  #isDue = false;

  constructor(given: KubernetesSettings, jobPath: string, ports: SourcePorts, watches: ObjectWatches) {
    const { role: _role, attach_metadata: _attached, api_server: server, namespaces, selectors, ...logIn } = given;
    const named = [...new Set(namespaces?.names), ...(namespaces?.own_namespace ? [undefined] : [])];
    this.#given = given;
    this.#ports = ports;
    this.#watches = [...kindsOf(given)].flatMap((kind) => {
      const { label: labelSelector = '', field: fieldSelector = '' } =
        selectors.find(({ role }) => role === kind) ?? {};
      const order = {
        server,
        logIn,
        jobPath: server ? jobPath : '',
        kind,
        selectors: { labelSelector, fieldSelector },
      };
      return (objectKinds[kind].hasNamespace && named.length > 0 ? named : ['']).map((namespace) =>
        watches.join({ ...order, namespace }, this.#onChange),
      );
    });
    this.stop = () => watches.leave(this.#onChange);
    this.#onChange();
  }

  get failure(): string {
    return this.#watches.find(({ failure }) => failure)?.failure ?? '';
  }

  readonly #onChange = (): void => {
    if (!this.#isDue) this.#updated = this.#updated.then(() => this.#update());
    this.#isDue = true;
  };

  async #update(): Promise<void> {
    const { clock, pacer, onChange } = this.#ports;
    await sleep(clock, gatherMs);
    this.#isDue = false;
    this.found = await pacer.run(this.#targets());
    onChange();
  }

  /** A namespace has targets once all of its kinds are listed: earlier, they would lack labels, and be other targets. */
  *#targets(): Steps<Labels[] | undefined> {
    const isListed = (namespace: string | undefined): boolean =>
      this.#watches.every(({ order, objects }) => objects || (order.namespace !== namespace && order.namespace !== ''));
    const listed = this.#watches.filter(({ order }) => order.kind === this.#given.role && isListed(order.namespace));
    const all: (readonly Labels[])[] = [];
    for (const object of listed.flatMap(({ objects }) => [...(objects?.values() ?? [])])) {
      const known = this.#made.get(object);
      all.push((known?.checks.every((isSame) => isSame()) ? known : this.#make(object)).targets);
      yield;
    }
    return listed.length > 0 ? all.flat() : undefined;
  }

  #make(object: KubernetesObject): Made {
    const checks: (() => boolean)[] = [];
    const related: RelatedObjects = {
      needsNode: this.#watches.some(({ order }) => order.kind === 'node'),
      namesJob: this.#given.attach_metadata?.job ?? false,
      find: <Kind extends ObjectKind>(kind: Kind, namespace: string, name: string) => {
        const key = objectKey({ namespace, name });
        const lookUp = () =>
          this.#watches.find(({ order, objects }) => order.kind === kind && objects?.has(key))?.objects?.get(key);
        const found = lookUp();
        checks.push(() => lookUp() === found);
        return found as KubernetesObject<Kind> | undefined;
      },
    };
    const made = { targets: targetsOfObject(this.#given.role, object, related), checks };
    this.#made.set(object, made);
    return made;
  }
}

// One entry of `kubernetes_sd_configs`: watches the objects that its role needs, and offers a group of targets for each. After a
// change, only those groups are replaced that depend on it.
import { secondMs, type Steps } from '../../../base/index.ts';
import { sleep } from '../../../ports/index.ts';
import type { KubernetesSettings } from '../../discovery-keys.ts';
import type { FoundGroup, FoundTarget, SourcePorts, TargetSource } from '../source.ts';
import { type HeldObject, type KubernetesObject, objectKey, type ObjectKind, objectKinds } from './objects.ts';
import { type RelatedObjects, targetsOfObject } from './roles.ts';
import type { ObjectWatch, ObjectWatches } from './watches.ts';

/** A rollout changes many objects in a row. */
const gatherMs = secondMs;

/** A related object that was found, or a test of whether one is still missing. */
type Dependence = HeldObject | (() => boolean);

/** Takes the related objects from `dependences`, in the order in which it needs them, and adds those that are not there yet. */
type MakeTargets = (object: HeldObject, dependences: Dependence[]) => FoundTarget[];

class ObjectGroup implements FoundGroup {
  readonly #object: HeldObject;
  readonly #make: MakeTargets;
  /** As of the first time that its targets were made. */
  readonly #dependences: Dependence[] = [];

  constructor(object: HeldObject, make: MakeTargets) {
    this.#object = object;
    this.#make = make;
  }

  get isCurrent(): boolean {
    return this.#dependences.every((each) => (typeof each === 'function' ? each() : each.isCurrent));
  }

  members(): FoundTarget[] {
    return this.#make(this.#object, this.#dependences);
  }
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
  found: readonly FoundGroup[] | undefined;
  readonly stop: () => void;
  readonly #given: KubernetesSettings;
  readonly #ports: SourcePorts;
  readonly #watches: readonly ObjectWatch[];
  readonly #watchesByKind: ReadonlyMap<ObjectKind, readonly ObjectWatch[]>;
  readonly #groups = new WeakMap<HeldObject, ObjectGroup>();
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
        watches.join({ ...order, namespace }, ports, this.#onChange),
      );
    });
    this.#watchesByKind = Map.groupBy(this.#watches, ({ order }) => order.kind);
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
    this.found = await pacer.run(this.#currentGroups());
    onChange();
  }

  /** A namespace has targets once all of its kinds are listed: earlier, they would lack labels, and be other targets. */
  *#currentGroups(): Steps<FoundGroup[] | undefined> {
    const isListed = (namespace: string | undefined): boolean =>
      this.#watches.every(({ order, objects }) => objects || (order.namespace !== namespace && order.namespace !== ''));
    const listed = this.#watches.filter(({ order }) => order.kind === this.#given.role && isListed(order.namespace));
    const all: FoundGroup[] = [];
    for (const object of listed.flatMap(({ objects }) => [...(objects?.values() ?? [])])) {
      const known = this.#groups.get(object);
      const group = known?.isCurrent ? known : new ObjectGroup(object, this.#make);
      this.#groups.set(object, group);
      all.push(group);
      yield;
    }
    return listed.length > 0 ? all : undefined;
  }

  readonly #make: MakeTargets = (object, dependences) => {
    const read = new Map<string, KubernetesObject | undefined>();
    const related: RelatedObjects = {
      needsNode: this.#watches.some(({ order }) => order.kind === 'node'),
      namesJob: this.#given.attach_metadata?.job ?? false,
      find: <Kind extends ObjectKind>(kind: Kind, namespace: string, name: string) => {
        const watches = this.#watchesByKind.get(kind);
        const key = objectKey({ namespace, name });
        if (watches && !read.has(kind + key)) {
          const found = (dependences[read.size] ??= lookUp(watches, key) ?? isMissing(watches, key));
          read.set(kind + key, typeof found === 'function' ? undefined : found.read());
        }
        return read.get(kind + key) as KubernetesObject<Kind> | undefined;
      },
    };
    return targetsOfObject(this.#given.role, object.read(), related);
  };
}

const lookUp = (watches: readonly ObjectWatch[], key: string): HeldObject | undefined =>
  watches.find(({ objects }) => objects?.has(key))?.objects?.get(key);

/** Outside the class, so that the result keeps no parsed object alive. */
const isMissing = (watches: readonly ObjectWatch[], key: string) => (): boolean => !lookUp(watches, key);

// Signed requests to EC2, with the keys of the settings, of the machine, or of a role that STS grants. An error has only the code that
// AWS gives it, because its message may quote a key.
import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { AwsV4Signer } from 'aws4fetch';
import { errorText, mib, minuteMs } from '../../../base/index.ts';
import type { AccessKeys } from '../../../ports/index.ts';
import { JobClient, StatusError } from '../../client/job-client.ts';
import type { Ec2Settings } from '../../discovery-keys.ts';
import type { SourcePorts } from '../source.ts';

const versions = { ec2: '2016-11-15', sts: '2011-06-15' };
/** The keys of a role are asked for a quarter of an hour, which is the least, and renewed well before. */
const [roleSeconds, roleRenewalMs] = [900, 10 * minuteMs];
const bodyLengthMax = 16 * mib;
/** Of the heap for each character, while a response is parsed. */
const parsingBytes = 10;

export type QueryForm = Readonly<Record<string, string>> & { readonly Action: string };

/** The elements at a path such as `tagSet/item`. */
export const elementsAt = (parent: XmlElement, path: string): XmlElement[] =>
  path
    .split('/')
    .reduce(
      (found, name) =>
        found.flatMap(({ children }) =>
          children.filter((child): child is XmlElement => child instanceof XmlElement && child.name === name),
        ),
      [parent],
    );

/** Empty if there is no such element. */
export const textAt = (parent: XmlElement, path: string): string => elementsAt(parent, path)[0]?.text ?? '';

function rootOf(xml: string): XmlElement | null {
  try {
    return parseXml(xml.trim()).root;
  } catch {
    return null;
  }
}

export class Ec2Api {
  readonly #given: Ec2Settings;
  readonly #ports: SourcePorts;
  readonly #client: JobClient;
  #region: string;
  #chain: (() => Promise<AccessKeys>) | undefined;
  #role: { readonly keys: AccessKeys; readonly untilMs: number } | undefined;

  constructor(given: Ec2Settings, jobPath: string, ports: SourcePorts) {
    this.#given = given;
    this.#ports = ports;
    this.#client = new JobClient(given, jobPath, ports);
    this.#region = given.region;
  }

  async region(): Promise<string> {
    this.#region ||= (await this.#ports.aws?.region(this.#given.profile)) ?? '';
    if (!this.#region) throw new Error('this machine has no AWS region; set region');
    return this.#region;
  }

  async ask(form: QueryForm): Promise<XmlElement> {
    return this.#send('ec2', form, await (this.#given.role_arn ? this.#roleKeys() : this.#ownKeys()));
  }

  /** Keys may have been replaced or revoked. */
  forgetKeys(): void {
    this.#chain = this.#role = undefined;
  }

  async #ownKeys(): Promise<AccessKeys> {
    const { access_key: accessKeyId, secret_key: secretAccessKey, profile } = this.#given;
    if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey };
    const remedy = 'give the machine or the pod an IAM role, or set access_key and secret_key';
    this.#chain ??= await this.#ports.aws?.keys(profile, await this.region());
    if (!this.#chain) throw new Error(`there are no credentials; ${remedy}`);
    return this.#chain().catch((cause: unknown) => {
      throw new Error(`there are no credentials: ${errorText(cause)}; ${remedy}`, { cause });
    });
  }

  async #roleKeys(): Promise<AccessKeys> {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#role && nowMs < this.#role.untilMs) return this.#role.keys;
    const { role_arn: RoleArn, external_id: ExternalId } = this.#given;
    const form = { Action: 'AssumeRole', RoleArn, RoleSessionName: 'timbala', DurationSeconds: `${roleSeconds}` };
    const answer = await this.#send('sts', { ...form, ...(ExternalId && { ExternalId }) }, await this.#ownKeys());
    const [accessKeyId, secretAccessKey, sessionToken = ''] = ['AccessKeyId', 'SecretAccessKey', 'SessionToken'].map(
      (name) => textAt(answer, `AssumeRoleResult/Credentials/${name}`).trim(),
    );
    if (!accessKeyId || !secretAccessKey) throw new Error('AssumeRole: the response has no credentials');
    this.#role = { keys: { accessKeyId, secretAccessKey, sessionToken }, untilMs: nowMs + roleRenewalMs };
    return this.#role.keys;
  }

  async #send(service: keyof typeof versions, form: QueryForm, keys: AccessKeys): Promise<XmlElement> {
    const [{ files, memory }, region] = [this.#ports, await this.region()];
    const url =
      (service === 'ec2' && this.#given.endpoint) ||
      files.variable(`AWS_ENDPOINT_URL_${service.toUpperCase()}`) ||
      files.variable('AWS_ENDPOINT_URL') ||
      `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
    // The signer would quote such a key in its error.
    if (/[^ -~]/.test(keys.accessKeyId + keys.sessionToken))
      throw new Error('a key has an invalid character; copy it again');
    const sent = String(new URLSearchParams({ ...form, Version: versions[service] }));
    const signed = await new AwsV4Signer({ ...keys, method: 'POST', url, body: sent, service, region }).sign();
    const options = { headers: Object.fromEntries(signed.headers), bodyLengthMax };
    const { status, body } = await this.#client.post(url, 'application/x-www-form-urlencoded', sent, minuteMs, options);
    if (status !== 200) {
      const [, code = 'an error'] = /<Code>([\w.]{1,100})</.exec(body) ?? [];
      throw new Error(`${form.Action} fails with ${code}: ${new StatusError(status).message}`);
    }
    memory.checkBrief(parsingBytes * body.length, form.Action);
    const root = rootOf(body);
    if (root?.name !== `${form.Action}Response`)
      throw new Error(`${form.Action}: the response is not from AWS; check endpoint`);
    return root;
  }
}

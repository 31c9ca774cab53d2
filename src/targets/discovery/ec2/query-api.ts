// Signed requests to EC2, with the keys of the settings, of the machine, or of a role that STS grants. No error has a key.
import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { AwsV4Signer } from 'aws4fetch';
import { errorText, mib, minuteMs } from '../../../base/index.ts';
import { type AccessKeys, awsEndpoint } from '../../../ports/index.ts';
import { JobClient } from '../../client/job-client.ts';
import type { Ec2Settings } from '../../discovery-keys.ts';
import type { SourcePorts } from '../source.ts';
import { AwsRefusal, mayPass, withRetries } from './retries.ts';

const versions = { ec2: '2016-11-15', sts: '2011-06-15' };
/** The keys of a role are asked for a quarter of an hour, which is the least, and renewed well before. */
const roleSeconds = 900;
const roleRenewalMs = 10 * minuteMs;
const bodyLengthMax = 16 * mib;
/** Of the heap for each character, while a response is parsed. */
const parsingBytes = 10;

type Service = keyof typeof versions;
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

  /** Repeats a request that is throttled, or whose failure may pass. Throws AwsRefusal if AWS has refused it. */
  async ask(form: QueryForm, stop: AbortSignal): Promise<XmlElement> {
    return this.#send('ec2', form, await this.keys(stop), stop);
  }

  keys(stop: AbortSignal): Promise<AccessKeys> {
    return this.#given.role_arn ? this.#roleKeys(stop) : this.#ownKeys();
  }

  /** For `catch`. If the failure will not pass, the keys may have been replaced or revoked, so the next request looks for them again. */
  readonly doubtKeys = (error: unknown): never => {
    if (!mayPass(error)) this.#chain = this.#role = undefined;
    throw error;
  };

  async #ownKeys(): Promise<AccessKeys> {
    const { access_key: accessKeyId, secret_key: secretAccessKey, profile } = this.#given;
    if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey };
    const remedy = 'give the machine or the pod an IAM role, or set access_key and secret_key';
    this.#chain ??= await this.#ports.aws?.keys(profile, await this.region(), () => this.#client.connection());
    if (!this.#chain) throw new Error(`there are no credentials; ${remedy}`);
    return this.#chain().catch((cause: unknown) => {
      throw new Error(`there are no credentials: ${errorText(cause)}; ${remedy}`, { cause });
    });
  }

  async #roleKeys(stop: AbortSignal): Promise<AccessKeys> {
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#role && nowMs < this.#role.untilMs) return this.#role.keys;
    const { role_arn: RoleArn, external_id: ExternalId } = this.#given;
    const form = { Action: 'AssumeRole', RoleArn, RoleSessionName: 'timbala', DurationSeconds: `${roleSeconds}` };
    const answer = await this.#send('sts', { ...form, ...(ExternalId && { ExternalId }) }, await this.#ownKeys(), stop);
    const [accessKeyId, secretAccessKey, sessionToken = ''] = ['AccessKeyId', 'SecretAccessKey', 'SessionToken'].map(
      (name) => textAt(answer, `AssumeRoleResult/Credentials/${name}`).trim(),
    );
    if (!accessKeyId || !secretAccessKey) throw new Error('AssumeRole: the response has no credentials');
    this.#role = { keys: { accessKeyId, secretAccessKey, sessionToken }, untilMs: nowMs + roleRenewalMs };
    return this.#role.keys;
  }

  async #urlOf(service: Service): Promise<string> {
    const { files, aws } = this.#ports;
    return (
      (service === 'ec2' && this.#given.endpoint) ||
      files.variable(`AWS_ENDPOINT_URL_${service.toUpperCase()}`) ||
      files.variable('AWS_ENDPOINT_URL') ||
      awsEndpoint(service, await this.region(), await aws?.endpointKind(this.#given.profile))
    );
  }

  async #send(service: Service, form: QueryForm, keys: AccessKeys, stop: AbortSignal): Promise<XmlElement> {
    const region = await this.region();
    const url = await this.#urlOf(service);
    // The signer would quote such a key in its error.
    if (/[^ -~]/.test(keys.accessKeyId + keys.sessionToken))
      throw new Error('a key has an invalid character; copy it again');
    const sent = String(new URLSearchParams({ ...form, Version: versions[service] }));
    const attempt = async (): Promise<string> => {
      const signed = await new AwsV4Signer({ ...keys, method: 'POST', url, body: sent, service, region }).sign();
      const options = { headers: Object.fromEntries(signed.headers), bodyLengthMax };
      const answer = await this.#client.post(url, 'application/x-www-form-urlencoded', sent, minuteMs, options);
      if (answer.status === 200) return answer.body;
      throw new AwsRefusal(form.Action, answer.status, answer.body, answer.headers['retry-after']);
    };
    const body = await withRetries(attempt, stop, this.#ports);
    this.#ports.memory.checkBrief(parsingBytes * body.length, form.Action);
    const root = rootOf(body);
    if (root?.name !== `${form.Action}Response`)
      throw new Error(`${form.Action}: the response is not from AWS; check endpoint`);
    return root;
  }
}

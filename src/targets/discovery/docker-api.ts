// Requests to a Docker daemon. Paths begin with the daemon's own version, because each daemon refuses versions that are too old or too new
// for it, and all have the fields that discovery reads. Many daemons are behind a filter, which allows only some methods and paths.
import { reportIfBug } from '../../base/index.ts';
import { type JobClient, StatusError } from '../client/job-client.ts';

/**
 * Every response of a daemon has its version. Docker's own client asks the first two, so filters usually allow one of them. The last is for
 * a filter that allows only the lists. It also works if the daemon refuses that version.
 */
const probes = [
  ['HEAD', '_ping'],
  ['GET', '_ping'],
  ['GET', 'v1.44/networks'],
] as const;

const isRefusal = (error: unknown): boolean => error instanceof StatusError && error.status < 500;

export class DockerApi {
  readonly #client: JobClient;
  readonly #base: string;
  /** What has worked before the paths: a version and a slash, or nothing. */
  #prefix: string | undefined;

  /** `base` ends with a slash. */
  constructor(client: JobClient, base: string) {
    this.#client = client;
    this.#base = base;
  }

  /** If the path is refused, the daemon or its filter may have been replaced, so it asks for the version again. */
  async getJson(path: string, stop: AbortSignal): Promise<unknown> {
    let refusal: unknown;
    for await (const prefix of this.#prefixes(stop)) {
      try {
        const content = await this.#client.getJson(new URL(prefix + path, this.#base), stop);
        this.#prefix = prefix;
        return content;
      } catch (error) {
        if (!isRefusal(error)) throw error;
        refusal ??= error;
      }
    }
    throw refusal;
  }

  /** In the order in which they are tried. Paths without a version are deprecated, but a filter may allow only those. */
  async *#prefixes(stop: AbortSignal): AsyncGenerator<string> {
    const last = this.#prefix;
    if (last !== undefined) yield last;
    const version = await this.#version(stop);
    yield* [...(version ? [`v${version}/`] : []), ''].filter((prefix) => prefix !== last);
  }

  async #version(stop: AbortSignal): Promise<string | undefined> {
    for (const [method, path] of probes) {
      // The request for the list reports a daemon that can't be reached.
      const version = await this.#client
        .headerOf(method, new URL(path, this.#base), 'api-version', stop)
        .catch(reportIfBug);
      if (version && /^\d+\.\d+$/.test(version)) return version;
    }
    return undefined;
  }
}

// Loaded into a node by `--import`: it prints a line for each module that has code of a library for OpenID Connect. The names of bundled
// modules say nothing, so it looks for an error code of each library.
import { registerHooks } from 'node:module';

const marks = { jose: 'ERR_JWKS_NO_MATCHING_KEY', 'openid-client': 'OAUTH_RESPONSE_IS_NOT_CONFORM' };

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = Buffer.from(loaded.source ?? '');
    for (const [library, mark] of Object.entries(marks))
      if (source.includes(mark)) console.log(JSON.stringify({ library }));
    return loaded;
  },
});

// `npm run schema` writes deploy/timbala.schema.json. test/config-reference.test.ts fails while that file is out of date.
import { writeFileSync } from 'node:fs';
import { jsonSchemaText, schemaFile } from './json-schema.ts';

writeFileSync(schemaFile, jsonSchemaText());

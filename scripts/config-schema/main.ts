// `npm run schema` writes the JSON Schemas in deploy/. test/config-reference.test.ts fails while one of them is out of date.
import { writeFileSync } from 'node:fs';
import { jsonSchemaText, schemaFile, webSchemaFile, webSchemaText } from './json-schema.ts';

writeFileSync(schemaFile, jsonSchemaText());
writeFileSync(webSchemaFile, webSchemaText());

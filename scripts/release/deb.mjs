// The .deb: the executable, its unit, and the files of deploy/debian/. It has the executable, and not the unpacked bundle, because dpkg
// would replace the bundle under a running node, which loads code whenever it starts a thread.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { root } from '../runtime.mjs';
import { run } from './tools.mjs';

const source = (path) => readFileSync(join(root, path), 'utf8');

/** `contents`: the folder with `timbala` and `licences.txt`. `architecture`: as Debian names it. */
export function makeDeb(contents, architecture, { version, scratch, output, isTrial }) {
  const tree = join(scratch, `deb-${architecture}`);
  let sizeKiB = 0;
  const put = (path, content, mode = 0o644) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), content, { mode });
    sizeKiB += Math.ceil(content.length / 1024);
  };
  put('usr/bin/timbala', readFileSync(join(contents, 'timbala')), 0o755);
  // systemd would prefer a `timbala` in /usr/local/bin.
  const unit = source('deploy/timbala.service').replace('ExecStart=timbala', 'ExecStart=/usr/bin/timbala');
  put('usr/lib/systemd/system/timbala.service', unit);
  for (const name of ['timbala.schema.json', 'timbala-web.schema.json'])
    put(`usr/share/timbala/${name}`, source(`deploy/${name}`));
  put('usr/share/doc/timbala/copyright', readFileSync(join(contents, 'licences.txt')));
  put('usr/share/doc/timbala/changelog.gz', gzipSync(source('CHANGELOG.md')));
  // It may get the keys of a bucket.
  put('etc/default/timbala', source('deploy/debian/default'), 0o600);

  // For dpkg, 1.0.0~dev comes before 1.0.0, and 1.0.0-dev after it.
  const debianVersion = version.replace('-', '~');
  const fields = `Version: ${debianVersion}\nArchitecture: ${architecture}\nInstalled-Size: ${sizeKiB}\n`;
  put('DEBIAN/control', source('deploy/debian/control') + fields);
  put('DEBIAN/conffiles', '/etc/default/timbala\n');
  for (const name of ['preinst', 'postinst', 'prerm', 'postrm'])
    put(`DEBIAN/${name}`, source(`deploy/debian/${name}`), 0o755);
  const file = join(output, `timbala_${debianVersion}_${architecture}.deb`);
  run('dpkg-deb', ['--root-owner-group', isTrial ? '-Znone' : '-Zxz', '--build', tree, file]);
}

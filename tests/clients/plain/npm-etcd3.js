// Leaves everything to npm's etcd3. See ../README.md.
const { Etcd3 } = require('etcd3');

const [name, ...hosts] = process.argv.slice(2);
const logIn = username => new Etcd3({ hosts, auth: { username, password: 'secret' } });

async function main() {
  const root = logIn('root');
  const role = await root.role(name).create();
  for (const prefix of ['/events/', '/other/']) await role.grant({ permission: 'Read', range: root.range({ prefix }) });
  await (await root.user(name).create('secret')).addRole(role);
  console.log('set up');

  const client = logIn(name);
  for (const prefix of ['/other/', '/events/']) {
    client.watch().prefix(prefix).startRevision('1').watcher()
      .on('put', pair => console.log(pair.key.toString()))
      .on('error', error => console.log(`error ${prefix} ${error.message}`));
  }
}

main();
